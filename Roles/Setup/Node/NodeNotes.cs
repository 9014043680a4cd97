using System;
using System.IO;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;

namespace Fastblock.Roles.Setup.Node;

/// <summary>What a storage pod remembers about its node, beside <see cref="HostState"/>. Each access goes to the file,
/// which only <see cref="NodeSetup"/> and its parts write.</summary>
internal sealed class NodeNotes(HostLayout files)
{
    public string Place => Path.Combine(files.Etc, "node.state");

    /// <summary>Exists until an erasure has finished.</summary>
    public string ErasingMark => Path.Combine(files.Etc, "node.erasing");

    /// <summary>Exists from an erasure until the end of the pod.</summary>
    public string ErasedMark => Path.Combine(files.Run, "erased");

    /// <summary>The cluster for which init or join has finished here; null = none.</summary>
    public Guid? Joined
    {
        get => Guid.TryParse(Get("JOINED"), out Guid cluster) ? cluster : null;
        set => Set("JOINED", $"{value}");
    }

    /// <summary>The cluster of the node's files, also while it joins and after it has left.</summary>
    public Guid? Cluster =>
        ThisHost.KeyIn(files.HostKey)?.Cluster ?? Joined ?? ThisHost.LabelOf(files.MonStore)?.Cluster;

    public bool IsErased => File.Exists(ErasingMark) || File.Exists(ErasedMark);

    public bool HasLeft => IsErased || (Joined is not null && !new HostState(files).Exists);

    /// <summary>True once the node has seen the pool and the Secrets.</summary>
    public bool IsSetUp { get => Get("SET_UP") == "yes"; set => Set("SET_UP", value ? "yes" : ""); }

    /// <summary>True from a change of the address until the cluster knows it.</summary>
    public bool IsMoving { get => Get("MOVING") == "yes"; set => Set("MOVING", value ? "yes" : ""); }

    /// <summary>The node's entries in the list of disks, for a start without the API server.</summary>
    public string[] Listed { get => Words("LISTED"); set => Set("LISTED", string.Join(' ', value)); }

    /// <summary>The listed nodes.</summary>
    public string[] Nodes { get => Words("NODES"); set => Set("NODES", string.Join(' ', value)); }

    /// <summary>The nodes that have had a storage pod, and are not listed any more.</summary>
    public string[] Dropped { get => Words("DROPPED"); set => Set("DROPPED", string.Join(' ', value)); }

    /// <summary>The entries that have had their OSD or were refused, and format nothing any more.</summary>
    public string[] Spent => Words("SPENT");

    public void Spend(string entry)
    {
        if (Array.IndexOf(Spent, entry) < 0) { Set("SPENT", $"{Get("SPENT")} {entry}".Trim()); }
    }

    private string Get(string name) => new NoteFile(Place)[name];

    private string[] Words(string name) => new NoteFile(Place).WordsOf(name);

    private void Set(string name, string value)
    {
        NoteFile notes = new(Place);
        if (notes[name] == value || IsErased) { return; }
        notes[name] = value;
        notes.Save();
    }
}
