using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using Fastblock.Roles.Osd.Sharing;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: an OSD learns that its shared process is full, and only then. Method: the test plays the other
/// stand-ins.</summary>
public sealed class FullSharedProcessTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly List<StandInLink> _links = [];
    private readonly Process _shared;

    public FullSharedProcessTests() => _shared = Shell.Start(Binary.Path, "osd", "shared", $"0:0:{Folder}");

    private string Folder => _temp.File("shared");

    public void Dispose()
    {
        _shared.Kill();
        _shared.Dispose();
        _links.ForEach(link => link.Dispose());
        _temp.Dispose();
    }

    [Fact]
    public void A_further_osd_is_told_why_it_runs_alone()
    {
        string config = _temp.File("pipe"); // holds each OSD in its start
        _ = Shell.Run("mkfifo", config).Ok();
        for (int i = 0; i < SharedProcess.MaxOsds; i++)
        {
            Shell.Until("a place", () => Ask() is NoticeKind.Taken);
            _links[^1].Send(NoticeKind.Run, $"osd\0--config\0{config}");
            Assert.Equal(NoticeKind.Health, _links[^1].Receive(TimeSpan.FromMinutes(1), out _));
        }
        CommandResult osd = Shell.Run(Binary.Path, "osd", "--shared-dir", Folder, "--device", _temp.File("none"));
        Assert.Contains($"of its own: the shared process {_shared.Id} is full", osd.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Connections_without_an_osd_only_make_others_ask_again()
    {
        Shell.Until("a place", () => Ask() is NoticeKind.Taken);
        NoticeKind answer;
        do { answer = Ask(); }
        while (answer is NoticeKind.Taken && _links.Count < 10 * SharedProcess.MaxOsds);
        Assert.Equal(NoticeKind.Closed, answer);
    }

    /// <returns>The answer to a new connection; None if the process does not listen yet.</returns>
    private NoticeKind Ask()
    {
        if (!Directory.Exists(Folder) || Directory.GetFiles(Folder, "*.sock") is not [string path])
        {
            return NoticeKind.None;
        }
        Socket socket = new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);
        _links.Add(new StandInLink(socket));
        try { socket.Connect(new UnixDomainSocketEndPoint(path)); }
        catch (SocketException) { return NoticeKind.None; }
        return _links[^1].Receive(TimeSpan.FromMinutes(1), out _);
    }
}
