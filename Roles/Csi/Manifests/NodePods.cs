using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The pods on each node. They tolerate every taint, because volumes need them until the last pod has
/// left.</summary>
internal static class NodePods
{
    public static string OfDriver(Installation choice)
    {
        string kubelet = choice.KubeletFolder, plugin = $"{kubelet}/plugins/{Installation.Driver}";
        string registrar = PodParts.SideCar(choice, "node-driver-registrar", "v2.18.1",
            $"--kubelet-registration-path={plugin}/csi.sock");
        const string Strategy = "updateStrategy: {type: RollingUpdate}";
        const string Arguments = "\"csi\", \"--node=$(NODE)\", \"--endpoint=unix:///csi/csi.sock\"";
        PodValues values = new(choice, "node");
        return PodParts.Workload(choice, values, "DaemonSet", "fastblock-node", Strategy, $$"""
            {{Privileged(choice, Arguments, values.Resources("10m", "64Mi"))}}
              - {name: socket, mountPath: /csi}
              - {name: kubelet, mountPath: "{{kubelet}}", mountPropagation: Bidirectional}
              {{PodParts.Probes(PodParts.DriverProbe)}}
            {{registrar}}
              - {name: registration, mountPath: /registration}
            {{CommonVolumes(choice)}}
            {{HostPath("socket", plugin, "DirectoryOrCreate")}}
            {{HostPath("kubelet", kubelet)}}
            {{HostPath("registration", $"{kubelet}/plugins_registry")}}
            """);
    }

    /// <summary>The node's I/O waits while this pod is away. So either the operator replaces it, or its successor
    /// starts beside it. The successor's probe reaches the old service, which ends once a storage pod has opened
    /// the successor's gate.</summary>
    public static string OfMapService(Installation choice)
    {
        string strategy = choice.HasStorage
            ? "minReadySeconds: 10\n  updateStrategy: "
                + "{type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"
            : "updateStrategy: {type: OnDelete}";
        string arguments = "\"map\", \"serve\", \"--host=$(NODE)\""
            + (choice.HasStorage ? ", \"--wait\", \"--unmap-at-shutdown\"" : "");
        string gate = $"\nterminationGracePeriodSeconds: 60\nreadinessGates: [{{conditionType: {KubeNames.MapGate}}}]";
        PodValues values = new(choice, "map");
        return PodParts.Workload(choice, values, "DaemonSet", KubeNames.Map, strategy, $$"""
            hostPID: true{{(choice.HasStorage ? gate : "")}}
            {{Privileged(choice, arguments, values.Resources("500m", "256Mi"))}}
              - {name: state, mountPath: /var/lib/fastblock-map}
              - {name: modules, mountPath: /lib/modules, readOnly: true}
              {{PodParts.Probes("\"map\", \"ls\"", checksDevices: choice.HasStorage)}}
            {{CommonVolumes(choice)}}
            {{HostPath("state", "/var/lib/fastblock-map", "DirectoryOrCreate")}}
            {{HostPath("modules", "/lib/modules")}}
            """);
    }

    /// <summary>Returns a pod's spec, up to the common mounts of its first container.</summary>
    private static string Privileged(Installation choice, string arguments, string resources) => $$"""
        automountServiceAccountToken: false
        priorityClassName: system-node-critical
        tolerations:
        - operator: Exists
        containers:
        - name: fastblock
          image: "{{choice.Image}}"
          args: [{{arguments}}, "--key=/secret/key"]
          env:
          - name: NODE
            valueFrom:
              fieldRef: {fieldPath: spec.nodeName}
          resources: {{resources}}
          securityContext: {privileged: true}
          terminationMessagePath: /termination-log # the default would lie in the node's /dev
          volumeMounts:
          - {name: key, mountPath: /secret, readOnly: true}{{PodParts.ClusterMount(choice)}}
          - {name: dev, mountPath: /dev}
          - {name: sys, mountPath: /sys}
          - {name: map, mountPath: /run/fastblock-map}
        """;

    private static string CommonVolumes(Installation choice) => $"""
        volumes:
        {PodParts.SecretVolume("key", "fastblock-node")}{PodParts.ClusterVolume(choice)}
        {HostPath("dev", "/dev")}
        {HostPath("sys", "/sys")}
        {HostPath("map", "/run/fastblock-map", "DirectoryOrCreate")}
        """;

    private static string HostPath(string name, string path, string type = "Directory") => $$"""
        - name: {{name}}
          hostPath: {path: "{{path}}", type: {{type}}}
        """;
}
