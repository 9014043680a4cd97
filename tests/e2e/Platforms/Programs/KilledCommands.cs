using System;
using System.Collections.Generic;
using System.IO;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Programs;

/// <summary>Plays the life of some volumes in the pool r again and again. In round N, strace kills each command when it
/// enters its ring for the Nth time, which all its messages to monitors and OSDs need. The command is then repeated,
/// and must leave the state of the undisturbed round 0.</summary>
internal sealed class KilledCommands(ProgramCluster rig)
{
    private const int Killed = 128 + 9;
    private const string Images = "image ls r", Snapshots = "snap ls r", Subsystems = "subsystem ls";
    private const string Host = "nqn.2014-08.com.example:one";

    private readonly List<string> _states = [];

    /// <summary>Steps that were killed, and steps that have ended before their kill.</summary>
    private readonly HashSet<int> _killed = [], _outrun = [];
    private int _round, _step, _kills, _killsAfterEffect;

    /// <param name="isComplete">False = only some rounds.</param>
    public void Run(bool isComplete)
    {
        byte[] data = new byte[64 << 10];
        new Random(1).NextBytes(data);
        File.WriteAllBytes(Path.Combine(rig.Cluster.Root, "in.raw"), data);
        for (Live(); _outrun.Count < _states.Count && (isComplete || _round < 20); Live())
        {
            _round = isComplete ? _round + 1 : Math.Max(5, _round * 2);
        }
        Console.WriteLine($"{_states.Count} commands, {_kills} kills up to step {_round}");
        Assert.Equal(_states.Count, _killed.Count);
        Assert.True(_killsAfterEffect > 0 || !isComplete, "no command was killed between its change and its end");
    }

    private void Live()
    {
        _step = 0;
        JsonNode id = Step("image create r/a -s 1M --label k=1 --if-missing", Images)["id"]!;
        Step("image create r/e -s 1M --encrypt --image-key DIR/r.key --if-missing", Images);
        Step($"image resize r/a -s 2M --id {id}", Images);
        Step($"image rename r/a b --id {id}", Images);
        Step($"image label r/b n=2 --remove k --id {id}", Images);
        Step("image limit r/b --iops 5000", "image limit r/b");
        rig.Ok("image import DIR/in.raw r/d");
        JsonNode moment = Step("snap create r/d@s r/e@s --label k=1 --if-missing", Snapshots)["id"]!;
        Step($"snap rename r/d@s t --id {moment}", Snapshots);
        Step("image clone r/d@t r/c --label k=3 --if-missing", Images);
        Step("image flatten r/c", Images);
        RequireData("r/c");
        rig.Ok("image resize r/d -s 4K --allow-shrink");
        Step("snap rollback r/d@t --no-undo", Images);
        RequireData("r/d");
        Step("image attach r/d --host one", Images);
        Step("image detach r/d --host one", Images);
        Step("subsystem create r", Subsystems, "exists");
        Step($"subsystem allow r {Host}", Subsystems);
        Step("subsystem add r r/b --shared", Subsystems);
        Step("subsystem remove r r/b", Subsystems, "not_attached");
        Step($"subsystem deny r {Host}", Subsystems, "not_found");
        Step("subsystem rm r", Subsystems, "no_subsystem");
        // A killed rollback counts as a reader of its snapshot for 10 s.
        Step($"snap rm r/d@t --force --id {moment}", Snapshots, "no_snapshot");
        Step("snap purge r/e", Snapshots);
        Step($"image rm r/b --id {id}", Images, "no_image");
        foreach (char name in "cde") { rig.Ok($"image rm r/{name}"); }
        File.Delete(Path.Combine(rig.Cluster.Root, "r.key"));
    }

    /// <param name="look">The command that shows the effect.</param>
    /// <param name="done">The code by which a repetition says that the work is done; "" = it succeeds.</param>
    private JsonNode Step(string line, string look, string done = "")
    {
        int step = _step++;
        if (_outrun.Contains(step)) { return rig.Ok(line); }
        bool isKilled = _round > 0 && RunAndKill(line, step);
        CommandResult result = rig.Run(line);
        string code = ProgramCluster.CodeOf(result), state = StateOf(look);
        Assert.True(code.Length == 0 || (code == done && _round > 0), $"round {_round}: {result}");
        if (isKilled && code.Length > 0) { _killsAfterEffect++; }
        if (_round == 0) { _states.Add(state); }
        Assert.True(state == _states[step], $"round {_round}: '{line}' left\n{state}\ninstead of\n{_states[step]}");
        return JsonNode.Parse(result.Output)!;
    }

    private bool RunAndKill(string line, int step)
    {
        CommandResult result = Shell.Run("strace", ["-o", "/dev/null", "-e", "trace=io_uring_enter", "-e",
            $"inject=io_uring_enter:signal=KILL:when={_round}", Binary.Path, .. rig.Words(line)]);
        Assert.True(result.Code is 0 or Killed, $"{result}");
        _ = (result.Code == 0 ? _outrun : _killed).Add(step);
        _kills += result.Code == 0 ? 0 : 1;
        return result.Code != 0;
    }

    /// <summary>Returns a command's output without ids, serials and times.</summary>
    private string StateOf(string look) => Regex.Replace(rig.Ok(look).ToJsonString(),
        "\"(\\w*id|\\w+_ms|\\w*generation|number|serial|device)\":[^,}]*", "");

    private void RequireData(string image)
    {
        if (_outrun.Contains(_step - 1)) { return; }
        string copy = Path.Combine(rig.Cluster.Root, "out.raw");
        rig.Ok($"image export {image} DIR/out.raw");
        Assert.Equal(File.ReadAllBytes(Path.Combine(rig.Cluster.Root, "in.raw")), File.ReadAllBytes(copy));
        File.Delete(copy);
    }
}
