using System;
using System.IO;
using System.Linq;
using System.Runtime.Versioning;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.ImageKeys;

/// <summary>Commands that add keys are refused, repeated, and run at the same time.</summary>
[SupportedOSPlatform("linux")]
public sealed class NewImageKeyTests : IDisposable
{
    private const string Image = "vol/secret";
    private readonly string _folder = Directory.CreateTempSubdirectory("fastblock-keys-").FullName;
    private readonly DataKey _key = DataKey.Create(KernelSecrets.Instance);
    private readonly ImageKeyRecord _record = new();
    private uint _last;
    private string _failure = "";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData((int)ControlStatus.StatusExists, "refused: why; the new file ")]
    [InlineData((int)ControlStatus.StatusTimeout, "unknown: why")]
    [InlineData((int)ControlStatus.StatusNoConnection, "unknown: why")]
    public void A_new_file_stays_after_a_failure_and_no_answer_is_no_refusal(int status, string text)
    {
        NewImageKey key = KeyAt("new");
        _ = key.Wrap(_key);
        ControlReply reply = new() { Status = (ControlStatus)status, Text = "why" };
        OperatorException failure = Assert.Throws<OperatorException>(
            () => key.RequireTaken(reply, "refused", "unknown"));
        Assert.StartsWith(text, failure.Message, StringComparison.Ordinal);
        Assert.Equal(status, (int)failure.Code);
        Assert.Equal([PathOf("new")], Directory.GetFiles(_folder));
    }

    [Fact]
    public void Commands_that_make_the_same_file_get_the_same_key()
    {
        for (int round = 0; round < 20; round++)
        {
            string name = $"new{round}";
            NewImageKey[] keys = [KeyAt(name), KeyAt(name), KeyAt(name)];
            ImageKeySlot[] slots = new ImageKeySlot[keys.Length];
            _ = Parallel.For(0, keys.Length, i => slots[i] = keys[i].Wrap(_key));
            _ = Assert.Single(keys, key => key.MadeFile is not null);
            ImageSecret secret = new SecretPlace(PathOf(name)).Read(Image);
            Assert.All(slots, slot => Assert.NotNull(
                KeySlots.Unwrap(new ImageKeyRecord { Slots = { slot } }, secret, Image, _key.Check).Key));
        }
    }

    [Fact]
    public void A_key_gets_one_slot_however_often_it_is_added()
    {
        Put("a");
        File.WriteAllText(PathOf("words"), "correct horse\n");
        Script("program", "cat");
        foreach (string name in (string[])["b", "words", "program"])
        {
            Assert.Equal(0u, Change("a", name, isRotation: false));
            Assert.Equal(_last, Change("a", name, isRotation: false));
        }
        Assert.Equal(4, _record.Slots.Count);
        Assert.Equal(
            [$"the key file {PathOf("b")}", $"the text of {PathOf("words")} as a passphrase",
                $"the program {PathOf("program")}"],
            ((string[])["b", "words", "program"]).Select(name => KeyAt(name).Text));
    }

    [Fact]
    public void A_rotation_ends_all_slots_of_the_old_key_and_may_be_repeated()
    {
        Put("a", "b", "a", "c");
        Assert.Equal(0u, Change("a", "c", isRotation: true));
        Assert.Equal([2u, 5u], _record.Slots.Select(slot => slot.Number));
        Assert.Equal((ExitCode.Permission, false), (Refusal("a", "d"), File.Exists(PathOf("d"))));
        Assert.Equal(ExitCode.Permission, Refusal("misspelled", "c"));
        Assert.Equal(ExitCode.Permission, Refusal("a", "c")); // "b" may be meant, and would stay
        _record.Slots.RemoveAt(0);
        Assert.Equal(5u, Change("a", "c", isRotation: true));
    }

    [Fact]
    public void A_program_that_fails_does_not_count_as_replaced()
    {
        Script("program", "cat");
        Put("program", "b");
        Assert.Equal(0u, Change("program", "program", isRotation: true));
        Script("program", "exit 7");
        Assert.Equal(ExitCode.Permission, Refusal("program", "b"));
        _record.Slots.RemoveAt(1);
        Assert.Equal(2u, Change("program", "b", isRotation: true));
    }

    [Fact]
    public void A_removal_names_all_keys_that_may_be_the_same()
    {
        Script("program", "cat");
        Put("a", "b", "program", "c");
        Assert.Contains("if key 2 or key 4 is", ImageKeySubcommands.EffectOfRemoval(_record, 1),
            StringComparison.Ordinal);
        Assert.Contains("no more", ImageKeySubcommands.EffectOfRemoval(_record, 3), StringComparison.Ordinal);
    }

    [Fact]
    public void A_rotation_ends_the_slots_of_a_program_whatever_their_notes_are()
    {
        Script("program", "cat");
        Script("renamed", "cat");
        Put("program", "b", "renamed");
        Assert.Equal(0u, Change("program", "c", isRotation: true));
        Assert.Equal([2u, 4u], _record.Slots.Select(slot => slot.Number));
        Assert.Empty(_failure);
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "but key 2 stays")]
    public void A_slot_on_which_the_old_program_fails_once_is_ended_or_fails_the_command(int failingRun, string text)
    {
        Script("program", "cat");
        Put("program", "program");
        Script("program", $"echo >>$0.runs; test $(wc -l <$0.runs) -ne {failingRun} && cat");
        Assert.Equal(0u, Change("program", "c", isRotation: true));
        Assert.Equal(text, _failure.Split(", ").ElementAtOrDefault(1) ?? "");
        Assert.Equal(failingRun, _record.Slots.Count);
    }

    [Fact]
    public void A_retry_does_not_succeed_while_a_slot_of_the_old_program_may_be_left()
    {
        Script("program", "cat");
        Put("program", "program");
        Script("program", "echo >>$0.runs; test $(wc -l <$0.runs) -eq 1 && cat");
        Assert.Equal(0u, Change("program", "c", isRotation: true));
        Assert.Contains("key 2 stays", _failure, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Permission, Refusal("program", "c"));
    }

    [Fact]
    public void An_old_program_that_opens_the_new_slot_fails_the_command()
    {
        Script("program", "cat");
        Script("next", "cat");
        Put("program");
        Assert.Equal(0u, Change("program", "next", isRotation: true));
        Assert.Contains("opens the new key", _failure, StringComparison.Ordinal);
        Assert.Equal(0u, Change("program", "next", isRotation: true));
        Assert.Contains("opens the new key", _failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_passphrase_with_an_x_bit_does_not_count_as_replaced()
    {
        File.WriteAllText(PathOf("words"), "correct horse\n");
        Put("words", "b");
        File.SetUnixFileMode(PathOf("words"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(ExitCode.Permission, Refusal("words", "b"));
        Script("program", "cat");
        Assert.Equal(2u, Change("program", "b", isRotation: true));
    }

    [Fact]
    public void A_key_does_not_replace_itself()
    {
        Put("");
        Assert.Equal(ExitCode.Usage, Refusal("", ""));
    }

    [Theory]
    [InlineData("cat >$0.key; echo key", false)]
    [InlineData("test ! -e $0.key && cat >$0.key && echo key", true)]
    [InlineData("cat >$0.$$; echo $$", true)]
    public void A_program_that_replaces_a_stored_key_gets_no_image(string wrap, bool isSafe)
    {
        Script("store", $"case $1 in wrap) {wrap} ;; *) cat $0.$(cat) ;; esac");
        Exception? refusal = Record.Exception(() => KeyAt("store").WrapFirst(_key));
        Assert.Equal(isSafe ? null : true, refusal?.Message.Contains("wrapped another", StringComparison.Ordinal));
    }

    /// <summary>The reason for --share-parent-key: the client of a clone must decrypt inherited blocks.</summary>
    [Fact]
    public void The_key_of_a_clone_reveals_that_of_its_parent()
    {
        DataKey clone = DataKey.Create(KernelSecrets.Instance);
        AncestorRecord parent = new() { WrappedKey = ParentKey.Wrap(_key, clone, KernelSecrets.Instance) };
        Assert.Equal(_key.Bytes, ParentKey.Unwrap(parent.WrappedKey.Span, clone)!.Bytes);
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private NewImageKey KeyAt(string name) => new(new SecretPlace(PathOf(name)), Image, note: null, () => 100);

    private void Script(string name, string text)
    {
        File.WriteAllText(PathOf(name), $"#!/bin/sh\n{text}\n");
        File.SetUnixFileMode(PathOf(name), UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.UserWrite);
    }

    private void Put(params string[] names)
    {
        foreach (string name in names) { Put(KeyAt(name).Wrap(_key)); }
    }

    private void Put(ImageKeySlot slot)
    {
        slot.Number = ++_last;
        _record.Slots.Add(slot);
    }

    private ExitCode Refusal(string old, string next) =>
        Assert.Throws<OperatorException>(() => Change(old, next, isRotation: true)).Code;

    /// <returns>The slot that the new key had; 0 if the slots were changed.</returns>
    private uint Change(string old, string next, bool isRotation)
    {
        ImageKeyring keys = new(new SecretPlace(PathOf(old)), isGiven: true, BootClock.Instance,
            new Log("keys", BootClock.Instance, new StderrLogOutput()));
        NewImageKey key = KeyAt(next);
        (ImageKeyChangeRequest? request, uint had) = key.Plan(keys, _record, _key.Check, isRotation);
        _failure = Record.Exception(key.RequireOldKeyEnded)?.Message ?? "";
        if (request is null) { return had; }
        foreach (uint number in request.Remove)
        {
            Assert.True(_record.Slots.Remove(_record.Slots.Single(slot => slot.Number == number)));
        }
        Put(request.Add);
        return 0;
    }
}
