namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The places at which the chart's values for one kind of pod enter its text. Without Helm, and without such
/// values, each place has only the default. Values enter as JSON, which fits any indentation.</summary>
/// <param name="kind">The key below the value 'pods'.</param>
internal sealed class PodValues(Installation choice, string kind)
{
    /// <summary>More entries for the flow mapping of the pod's labels.</summary>
    public string Labels => Entries("labels");

    /// <summary>More entries for the flow mapping of the pod's node selector.</summary>
    public string NodeSelector => Entries("nodeSelector");

    /// <summary>One more line for the pod's metadata.</summary>
    public string Annotations => With("annotations", "\n      annotations: {{ toJson . }}");

    /// <summary>The line with all tolerations of a pod that has none of its own.</summary>
    public string Tolerations => With("tolerations", "\ntolerations: {{ toJson . }}");

    /// <summary>More lines for a storage pod's list of tolerations.</summary>
    public string MoreTolerations => With("tolerations", "{{ range . }}\n      - {{ toJson . }}{{ end }}");

    /// <summary>Returns the resources of a container. A value replaces the default as a whole: merged with it, a low
    /// limit would lie below the request.</summary>
    public string Resources(string cpu, string memory)
    {
        string usual = "{requests: " + $"{{cpu: {cpu}, memory: {memory}}}" + "}";
        return choice.IsChart ? With("resources", "{{ toJson . }}{{ else }}" + usual) : usual;
    }

    private string Entries(string name) =>
        With(name, "{{ range $key, $text := . }}, {{ toJson $key }}: {{ toJson $text }}{{ end }}");

    /// <summary>The parentheses allow missing levels: 'helm upgrade --reuse-values' from an older chart has no 'pods'.
    /// </summary>
    private string With(string name, string text) =>
        choice.IsChart ? $"{{{{ with (($.Values.pods).{kind}).{name} }}}}{text}{{{{ end }}}}" : "";
}
