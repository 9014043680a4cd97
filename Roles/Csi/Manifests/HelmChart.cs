using System;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The manifests with storage as a chart. Its template is their text, for choices that are expressions.
/// </summary>
internal static class HelmChart
{
    public const string AllButOne = "{{ sub (len $.Values.storage) 1 }}";
    public const string PullSecrets = "{{ toJson $.Values.imagePullSecrets }}";

    private const string Checks = """
        {{- if not .Values.image }}{{ fail "image: name the container image of fastblock" }}{{ end }}
        {{- if has (len .Values.storage) (list 0 2) }}
        {{- fail "storage: name at least three nodes, or one for a trial without redundancy" }}
        {{- end }}
        {{- if and (eq (len .Values.storage) 1) (ne (toString .Values.replicas) "1") }}
        {{- fail "storage: a single node keeps only one copy of the data: name three, or confirm it with replicas=1" }}
        {{- end }}
        {{- if or (eq .Release.Namespace "default" .Values.keyNamespace) (hasPrefix "kube-" .Release.Namespace) }}
        {{- fail "fastblock needs a namespace of its own: give --namespace fastblock --create-namespace" }}
        {{- end }}
        {{- range ((.Values.pods).storage).tolerations }}
        {{- if has (.key | default "") (list "" "node.kubernetes.io/unschedulable") }}
        {{- fail "pods.storage.tolerations: name a taint other than the cordon, or drains could stop several nodes" }}
        {{- end }}
        {{- end }}
        """;

    private const string Values = $$"""
        # The options of 'fastblock csi manifests': see docs/operate/kubernetes-storage.md.
        image: ""
        # The disks of each node, such as  n1: [/dev/nvme1n1]
        storage: {}
        # A single node needs  replicas: 1
        pool: kube
        network: ""
        keyNamespace: ""
        kubeletDir: {{Installation.KubeletDefault}}
        registry: {{Installation.RegistryDefault}}
        snapshots: false
        groupSnapshots: false
        changedBlocks: false
        # Secrets in the namespace, such as  - name: my-registry
        imagePullSecrets: []
        # Labels, annotations, tolerations and the selector add to a pod's own. Resources replace the default requests.
        pods:
          storage:
            # Requests 500m and 1Gi. A memory limit can end the servers of all nodes together.
            resources: {}
            tolerations: []
            labels: {}
            annotations: {}
          controller:
            # Requests 10m and 64Mi.
            resources: {}
            tolerations: []
            nodeSelector: {}
            labels: {}
            annotations: {}
          # The pods 'node' and 'map' run on every node, and tolerate every taint.
          node:
            # Requests 10m and 64Mi.
            resources: {}
            labels: {}
            annotations: {}
          map:
            # Requests 500m and 256Mi. All I/O of a node's volumes passes through this pod.
            resources: {}
            labels: {}
            annotations: {}
          sidecars:
            # Each requests 10m and 32Mi.
            resources: {}
        """;

    private const string Schema = """
        {
          "type": "object",
          "additionalProperties": false,
          "properties": {
            "global": {"type": "object"},
            "enabled": {"type": "boolean"},
            "image": {"type": "string", "pattern": "^[\\w./:@-]*$"},
            "storage": {
              "type": "object",
              "propertyNames": {"pattern": "^[a-z0-9]([a-z0-9.-]{0,57}[a-z0-9])?$"},
              "additionalProperties": {
                "type": "array", "minItems": 1, "uniqueItems": true,
                "items": {"type": "string", "pattern": "^(/dev(/\\w[\\w.:+@-]*)+|file:[1-9][0-9]*[GT])$"}
              }
            },
            "replicas": {"enum": [1]},
            "pool": {"type": "string", "pattern": "^[A-Za-z0-9][\\w.-]{0,63}$"},
            "network": {"type": "string", "pattern": "^([0-9a-fA-F.:]+/[0-9]+)?$"},
            "keyNamespace": {"type": "string", "pattern": "^[a-z0-9-]{0,63}$"},
            "kubeletDir": {"type": "string", "pattern": "^/[\\w./ -]{0,62}\\w$"},
            "registry": {"type": "string", "pattern": "^[\\w./:-]*\\w$"},
            "snapshots": {"type": "boolean"},
            "groupSnapshots": {"type": "boolean"},
            "changedBlocks": {"type": "boolean"},
            "imagePullSecrets": {
              "type": "array",
              "items": {
                "type": "object", "additionalProperties": false, "required": ["name"],
                "properties": {"name": {"type": "string", "minLength": 1}}
              }
            },
            "pods": {
              "type": "object",
              "additionalProperties": false,
              "properties": {
                "storage": {"allOf": [{"$ref": "#/definitions/pod"}],
                  "propertyNames": {"enum": ["resources", "labels", "annotations", "tolerations"]}},
                "controller": {"$ref": "#/definitions/pod"},
                "node": {"$ref": "#/definitions/podOfEachNode"},
                "map": {"$ref": "#/definitions/podOfEachNode"},
                "sidecars": {"allOf": [{"$ref": "#/definitions/pod"}], "propertyNames": {"enum": ["resources"]}}
              }
            }
          },
          "definitions": {
            "texts": {"type": "object", "additionalProperties": {"type": "string"}},
            "pod": {
              "type": "object",
              "additionalProperties": false,
              "properties": {
                "resources": {"type": "object", "propertyNames": {"enum": ["requests", "limits"]},
                  "additionalProperties": {"type": "object"}},
                "tolerations": {"type": "array", "items": {"type": "object"}},
                "nodeSelector": {"allOf": [{"$ref": "#/definitions/texts"}],
                  "propertyNames": {"not": {"const": "kubernetes.io/os"}}},
                "labels": {"allOf": [{"$ref": "#/definitions/texts"}],
                  "propertyNames": {"not": {"enum": ["app", "node"]}}},
                "annotations": {"$ref": "#/definitions/texts"}
              }
            },
            "podOfEachNode": {"allOf": [{"$ref": "#/definitions/pod"}],
              "propertyNames": {"enum": ["resources", "labels", "annotations"]}}
          }
        }
        """;

    public static void Write(string folder)
    {
        if (folder.Length == 0 || Path.Exists(folder))
        {
            throw new OperatorException(ExitCode.Exists, "csi chart: name a folder that does not exist yet");
        }
        Installation choice = new(Value("pool"), Value("image"))
        {
            IsChart = true,
            Namespace = "{{ $.Release.Namespace }}",
            KubeletFolder = Value("kubeletDir"),
            Registry = Value("registry"),
            Network = Value("network"),
            KeyNamespace = Value("keyNamespace"),
        };
        _ = Directory.CreateDirectory(Path.Combine(folder, "templates"));
        Put("templates/fastblock.yaml", $"{Checks}\n{ManifestText.Objects(choice)}");
        Put("values.yaml", Values);
        Put("values.schema.json", Schema);
        Put("Chart.yaml", $"""
            apiVersion: v2
            name: fastblock
            description: Replicated block storage on the disks of the nodes
            version: {ThisAssembly.Version}
            appVersion: "{ThisAssembly.Version}"
            """);

        void Put(string name, string text) => File.WriteAllText(Path.Combine(folder, name), text + "\n");
    }

    /// <summary>Returns a text that appears if any of these values is set.</summary>
    public static string If(string[] values, string text) =>
        "{{ if " + (values.Length > 1 ? "or " : "") + $"$.Values.{string.Join(" $.Values.", values)}" + " }}"
        + text + "{{ end }}";

    /// <param name="text">Gets a node, and the end of its StatefulSet's name.</param>
    public static string ForEachNode(Func<StorageNode, string, string> text)
    {
        string suffix = $$$"""
            {{ if or (contains "." $node) (gt (len $node) {{{StoragePods.NameChars}}}) -}}
            {{ replace "." "-" $node | trunc {{{StoragePods.KeptChars}}} }}-
            {{- sha256sum $node | trunc {{{StoragePods.HashChars}}} }}
            {{- else }}{{ $node }}{{ end }}
            """;
        return "{{ range $node, $disks := $.Values.storage }}"
            + text(new StorageNode("{{ $node }}", ["{{ join \",\" $disks }}"]), suffix) + "{{ end }}";
    }

    private static string Value(string name) => $"{{{{ $.Values.{name} }}}}";
}
