namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The account of the controller's pod, with the rights of its side-cars. The driver itself never calls the
/// API server.</summary>
internal static class ControllerRights
{
    private const string Storage = "storage.k8s.io", Snapshot = "snapshot.storage.k8s.io",
        Group = "groupsnapshot.storage.k8s.io", Read = "get, list, watch";

    public static string Of(Installation choice)
    {
        string local = $$"""{name: fastblock-controller, namespace: "{{choice.Namespace}}"}""";
        string localRules = Rule("coordination.k8s.io", "leases", "get, create, update") + Rule("", "secrets", "get")
            + Rule(Storage, "csistoragecapacities", $"{Read}, create, update, patch, delete")
            + Rule("", "pods", "get") + Rule("apps", "replicasets", "get");
        return $"""
            apiVersion: v1
            kind: ServiceAccount
            metadata: {local}
            ---
            {Grant(choice, "Role", local, localRules)}
            ---
            {Grant(choice, "ClusterRole", "{name: fastblock-controller}", ClusterRules(choice))}
            """;
    }

    private static string ClusterRules(Installation choice)
    {
        string rules = Rule("", "nodes", Read)
            + Rule("", "events", "create, update, patch")
            + Rule("", "persistentvolumes", $"{Read}, create, patch, delete")
            + Rule("", "persistentvolumeclaims", $"{Read}, update")
            + Rule("", "persistentvolumeclaims/status", "patch")
            + Rule(Storage, "csinodes, storageclasses, volumeattachments, volumeattributesclasses", Read)
            + Rule(Storage, "volumeattachments, volumeattachments/status", "patch")
            + Rule(Snapshot, "volumesnapshots", $"{Read}, update"); // the provisioner lists them if their CRD exists
        if (choice.HasSnapshots)
        {
            rules += Rule(Snapshot, "volumesnapshotclasses, volumesnapshotcontents", Read)
                + Rule(Snapshot, "volumesnapshotcontents, volumesnapshotcontents/status", "update, patch");
        }
        if (choice.HasGroupSnapshots)
        {
            rules += Rule(Group, "volumegroupsnapshotclasses, volumegroupsnapshotcontents", Read)
                + Rule(Group, "volumegroupsnapshotcontents, volumegroupsnapshotcontents/status", "update, patch");
        }
        if (choice.HasChangedBlocks)
        {
            rules += Rule("cbt.storage.k8s.io", "snapshotmetadataservices", "get")
                + Rule("authentication.k8s.io", "tokenreviews", "create")
                + Rule("authorization.k8s.io", "subjectaccessreviews", "create");
        }
        return rules;
    }

    private static string Rule(string group, string resources, string verbs) =>
        $"\n- apiGroups: [\"{group}\"]\n  resources: [{resources}]\n  verbs: [{verbs}]";

    private static string Grant(Installation choice, string kind, string metadata, string rules) => $$"""
        apiVersion: rbac.authorization.k8s.io/v1
        kind: {{kind}}
        metadata: {{metadata}}
        rules:{{rules}}
        ---
        apiVersion: rbac.authorization.k8s.io/v1
        kind: {{kind}}Binding
        metadata: {{metadata}}
        roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{kind}}, name: fastblock-controller}
        subjects:
        - {kind: ServiceAccount, name: fastblock-controller, namespace: "{{choice.Namespace}}"}
        """;
}
