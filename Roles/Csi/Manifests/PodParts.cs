using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>Text that all pods share.</summary>
internal static class PodParts
{
    public const string DriverProbe = "\"csi\", \"probe\", \"--endpoint=unix:///csi/csi.sock\"";

    /// <summary>Returns the probes of a container. They run a command: on the node's network, a port may be
    /// taken.</summary>
    /// <param name="checksDevices">True for a map pod whose readiness steers an upgrade.</param>
    public static string Probes(string arguments, bool checksDevices = false) => $"""
        readinessProbe:
          exec:
            command: ["fastblock", {arguments}, {(checksDevices ? "\"--check\", \"--timeout=8\"" : "\"--timeout=20\"")}]
          timeoutSeconds: 25{(checksDevices ? "\n  failureThreshold: 2" : "")}
        livenessProbe:
          exec:
            command: ["fastblock", {arguments}, "--timeout=20"]
          timeoutSeconds: 25
          periodSeconds: 30
          failureThreshold: 5
        """.ReplaceLineEndings("\n  ");

    /// <summary>Returns a Deployment or DaemonSet. All use the node's network, which must reach the OSDs
    /// anyway. They keep the node's resolver, so that no volume depends on the cluster's DNS pods.</summary>
    /// <param name="pod">More lines for the pod's spec.</param>
    public static string Workload(Installation choice, PodValues values, string kind, string name, string strategy,
        string pod) => $$"""
        apiVersion: apps/v1
        kind: {{kind}}
        metadata: {name: {{name}}, namespace: "{{choice.Namespace}}"}
        spec:
          {{strategy}}
          selector:
            matchLabels: {app: {{name}}}
          template:
            metadata:
              labels: {app: {{name}}{{values.Labels}}}{{values.Annotations}}
            spec:
              hostNetwork: true{{PullSecrets(choice)}}
              nodeSelector: {kubernetes.io/os: linux{{values.NodeSelector}}}
              securityContext: {runAsUser: 0}
              {{pod.ReplaceLineEndings("\n      ")}}
        """;

    /// <summary>Returns one more line for a pod's spec, if a registry needs credentials.</summary>
    public static string PullSecrets(Installation choice)
    {
        const string Field = "\n      imagePullSecrets: ";
        if (choice.IsChart) { return HelmChart.If(["imagePullSecrets"], Field + HelmChart.PullSecrets); }
        if (choice.PullSecrets.Count == 0) { return ""; }
        return $"{Field}[{string.Join(',', choice.PullSecrets.ConvertAll(name => $$"""{"name":"{{name}}"}"""))}]";
    }

    /// <summary>Returns a container that ends with its list of mounts. The time-out outlasts the driver's own, so that
    /// events show the driver's reason.</summary>
    public static string SideCar(Installation choice, string name, string version, params string[] options) => $$"""
        - name: {{name}}
          image: "{{choice.Registry}}/csi-{{name}}:{{version}}"
          args:
          - --csi-address=/csi/csi.sock
          - --timeout=150s
          - {{string.Join("\n  - ", options)}}
          resources: {{new PodValues(choice, "sidecars").Resources("10m", "32Mi")}}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
          - {name: socket, mountPath: /csi}
        """;

    /// <summary>Returns one more mount if there is storage: the monitors' addresses, which follow their nodes.
    /// </summary>
    public static string ClusterMount(Installation choice) =>
        choice.HasStorage ? "\n  - {name: cluster, mountPath: /etc/fastblock, readOnly: true}" : "";

    public static string ClusterVolume(Installation choice) => !choice.HasStorage ? "" : $$"""

        - name: cluster
          projected:
            sources:
            - configMap: {name: {{KubeNames.Plan}}, items: [{key: client.toml, path: fastblock.toml}]}
            - configMap: {name: {{KubeNames.State}}, items: [{key: mons, path: mons}]}
        """;

    public static string SecretVolume(string name, string secret) => $$"""
        - name: {{name}}
          secret: {secretName: {{secret}}, defaultMode: 256}
        """;
}
