using System;
using System.Security.Cryptography;
using System.Text;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The objects that run the storage servers. Reasons: docs/design/kubernetes.md, "The objects".</summary>
internal static class StoragePods
{
    /// <summary>The name of a StatefulSet has at most 52 characters, and no dot. Other names of nodes are cut, and
    /// end with a hash.</summary>
    public const int NameChars = 34, HashChars = 8, KeptChars = NameChars - HashChars - 1;

    private const string Name = KubeNames.Storage, Folder = "/var/lib/fastblock-node";

    public static string Of(Installation choice)
    {
        string space = $"namespace: \"{choice.Namespace}\"", local = $"{{name: {Name}, {space}}}";
        string secrets = $"{KubeNames.AdminSecret}, {KubeNames.ControllerSecret}, {KubeNames.NodeSecret}";
        string rules = Rights.Rule("", "configmaps, secrets", "create")
            + Rights.Rule("", "configmaps", "get", KubeNames.Plan)
            + Rights.Rule("", "configmaps", "get, patch", KubeNames.State)
            + Rights.Rule("", "secrets", "get", secrets)
            + Rights.Rule("", "pods", "list") + Rights.Rule("", "pods/eviction", "create")
            + Rights.Rule("", "pods/status", "patch") + Rights.Rule("apps", "statefulsets", "list");
        PodValues values = new(choice, "storage");
        return $$"""
            apiVersion: v1
            kind: ServiceAccount
            metadata: {{local}}
            ---
            {{Rights.Grant(choice, Name, choice.Namespace, rules)}}
            ---
            {{Rights.Grant(choice, Name, null, Rights.Rule("", "persistentvolumes", "list"))}}
            ---
            apiVersion: v1
            kind: ConfigMap
            metadata: {name: {{KubeNames.Plan}}, {{space}}}
            data:
              pool: "{{choice.Pool}}"
              network: "{{choice.Network}}"
              nodes: |{{ForEach(choice, (node, _) => $"\n    {node}")}}
              client.toml: |-
                [cluster]
                mons_file = "/etc/fastblock/mons"
            ---
            apiVersion: policy/v1
            kind: PodDisruptionBudget
            metadata: {{local}}
            spec:
              minAvailable: {{(choice.IsChart ? HelmChart.AllButOne : $"{choice.Storage.Count - 1}")}}
              selector:
                matchLabels: {app: {{Name}}}
            """ + ForEach(choice, (node, suffix) => $"\n---\n{StatefulSet(choice, values, node.Name, suffix)}");
    }

    /// <param name="text">Gets a node, and the end of its StatefulSet's name.</param>
    private static string ForEach(Installation choice, Func<StorageNode, string, string> text) =>
        choice.IsChart ? HelmChart.ForEachNode(text)
        : string.Concat(choice.Storage.ConvertAll(node => text(node, SuffixOf(node.Name))));

    private static string SuffixOf(string node)
    {
        string plain = node.Replace('.', '-');
        if (plain == node && node.Length <= NameChars) { return node; }
        if (OpenSslLibrary.WhyMissing is { } missing) { throw new OperatorException(ExitCode.Failed, missing); }
        string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(node)));
        return $"{plain[..Math.Min(plain.Length, KeptChars)]}-{hash[..HashChars]}";
    }

    /// <summary>The pod does not tolerate a cordon: after a drain it must stay away, and so hold up the next drain.
    /// It uses the cluster's DNS, since its worker may write backups to a Service. Its servers need no names.</summary>
    private static string StatefulSet(Installation choice, PodValues values, string node, string suffix) => $$"""
        apiVersion: apps/v1
        kind: StatefulSet
        metadata:
          name: {{Name}}-{{suffix}}
          namespace: "{{choice.Namespace}}"
          labels: {app: {{Name}}, node: "{{node}}"}
        spec:
          serviceName: {{Name}}
          podManagementPolicy: Parallel
          updateStrategy: {type: OnDelete}
          selector:
            matchLabels: {app: {{Name}}, node: "{{node}}"}
          template:
            metadata:
              labels: {app: {{Name}}, node: "{{node}}"{{values.Labels}}}{{values.Annotations}}
            spec:
              hostNetwork: true{{PodParts.PullSecrets(choice)}}
              dnsPolicy: ClusterFirstWithHostNet
              serviceAccountName: {{Name}}
              enableServiceLinks: false
              priorityClassName: system-node-critical
              terminationGracePeriodSeconds: {{KubeNames.LingerSeconds + 60}}
              securityContext: {runAsUser: 0}
              affinity:
                nodeAffinity:
                  requiredDuringSchedulingIgnoredDuringExecution:
                    nodeSelectorTerms:
                    - matchFields:
                      - {key: metadata.name, operator: In, values: ["{{node}}"]}
              tolerations:
              - {key: fastblock.io/storage, operator: Exists}
              - {key: node-role.kubernetes.io/control-plane, operator: Exists}
              - {key: node.kubernetes.io/not-ready, operator: Exists}
              - {key: node.kubernetes.io/unreachable, operator: Exists}
              - {key: node.kubernetes.io/network-unavailable, operator: Exists}
              - {key: node.kubernetes.io/disk-pressure, operator: Exists}
              - {key: node.kubernetes.io/memory-pressure, operator: Exists}
              - {key: node.kubernetes.io/pid-pressure, operator: Exists}{{values.MoreTolerations}}
              containers:
              - name: fastblock
                image: "{{choice.Image}}"
                args: ["node", "--name={{node}}", "--address=$(ADDRESS)", "--timeout=10"]
                env:
                - name: ADDRESS
                  valueFrom:
                    fieldRef: {fieldPath: status.hostIP}
                resources: {{values.Resources("500m", "1Gi")}}
                securityContext: {privileged: true}
                terminationMessagePath: /termination-log
                readinessProbe:
                  exec:
                    command: ["fastblock", "node", "ready"]
                  timeoutSeconds: 10
                  periodSeconds: 5
                  failureThreshold: 1
                volumeMounts:
                - {name: dev, mountPath: /dev}
                - {name: etc, mountPath: /etc/fastblock}
                - {name: lib, mountPath: /var/lib/fastblock}
                - {name: log, mountPath: /var/log/fastblock}
                - {name: run, mountPath: /run/fastblock-setup}
              volumes:
              - name: dev
                hostPath: {path: /dev, type: Directory}
              - name: etc
                hostPath: {path: {{Folder}}/etc, type: DirectoryOrCreate}
              - name: lib
                hostPath: {path: {{Folder}}/lib, type: DirectoryOrCreate}
              - name: log
                hostPath: {path: {{Folder}}/log, type: DirectoryOrCreate}
              - name: run
                emptyDir: {medium: Memory}
        """;
}
