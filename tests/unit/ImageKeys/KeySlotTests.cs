using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Runtime.Versioning;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.ImageKeys;

/// <summary>The ways to open an encrypted image.</summary>
[SupportedOSPlatform("linux")]
public sealed class KeySlotTests : IDisposable
{
    private const string Image = "vol/secret";
    private readonly string _folder = Directory.CreateTempSubdirectory("fastblock-keys-").FullName;
    private readonly DataKey _key = DataKey.Create(KernelSecrets.Instance);
    private readonly ImageKeyRecord _record = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Each_secret_opens_its_own_slot_only()
    {
        string program = Script("""
            case $1 in
            wrap) echo "vault:v1:$(tr A-Za-z N-ZA-Mn-za-m)" ;;
            unwrap) sed s/vault:v1:// | tr A-Za-z N-ZA-Mn-za-m ;;
            esac
            """);
        Assert.Equal(1u, Add(FileOf("typed", "correct horse\n")));
        Assert.Equal(2u, Add(PathOf("made.key"))); // there is none yet
        Assert.Equal(3u, Add(program));
        Assert.DoesNotContain(Convert.ToBase64String(_key.Bytes), _record.Slots[2].Wrapped.ToStringUtf8(),
            StringComparison.Ordinal);
        Assert.Equal(1u, Open(FileOf("same", "correct horse")).Number);
        Assert.Equal(2u, Open(PathOf("made.key")).Number);
        Assert.Equal(3u, Open(program).Number);
        Assert.Equal(_key.Bytes, Open(PathOf("made.key")).Key!.Bytes);
        Assert.Contains("does not open it", Open(FileOf("wrong", "battery staple")).WhyNot, StringComparison.Ordinal);
        Assert.Contains("exit code 7", Open(Script("exit 7")).WhyNot, StringComparison.Ordinal);
        Assert.Contains("no data key", Open(Script("echo $2")).WhyNot, StringComparison.Ordinal);
        _record.Slots.RemoveAt(1);
        Assert.Contains("no key for a key file", Open(PathOf("made.key")).WhyNot, StringComparison.Ordinal);
    }

    [Fact]
    public void An_exported_key_opens_the_image_without_any_slot()
    {
        string safe = PathOf("safe.key");
        SecretPlace.WriteSecret(safe, ImageSecret.TextOf(_key, Image));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(safe));
        Assert.Equal(_key.Bytes, Open(safe).Key!.Bytes);
        Assert.Equal(ExitCode.Exists,
            Assert.Throws<OperatorException>(() => SecretPlace.WriteSecret(safe, "another")).Code);
        DataKey other = DataKey.Create(KernelSecrets.Instance);
        Assert.Contains("another image",
            KeySlots.Unwrap(_record, new SecretPlace(safe).Read(Image), Image, other.Check).WhyNot,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_folder_has_a_file_for_each_image_or_one_for_all()
    {
        Assert.Equal(1u, Add(_folder));
        Assert.True(File.Exists(PathOf(Image)));
        Assert.Equal(1u, Open(_folder).Number);
        File.Move(PathOf(Image), PathOf("default"));
        Assert.Equal(1u, Open(_folder).Number);
        File.Delete(PathOf("default"));
        OperatorException missing = Assert.Throws<OperatorException>(() => new SecretPlace(_folder).Read(Image));
        Assert.Contains(PathOf(Image), missing.Message, StringComparison.Ordinal);
        Assert.Contains("--image-key", Assert.Throws<OperatorException>(() => new SecretPlace("").Read(Image)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_changed_slot_opens_nothing()
    {
        string file = PathOf("made.key");
        _ = Add(file);
        byte[] box = _record.Slots[0].Wrapped.ToByteArray();
        for (int i = 0; i < box.Length; i++)
        {
            box[i] ^= 4;
            _record.Slots[0].Wrapped = Google.Protobuf.ByteString.CopyFrom(box.AsSpan(0, i % 9 == 8 ? i : box.Length));
            Assert.Null(Open(file).Key);
            box[i] ^= 4;
        }
    }

    [Theory]
    [InlineData("cat >/dev/null; echo null", "no data key")]
    [InlineData("test $1 = wrap && cat", "exit code 1")]
    [InlineData("test $1 = wrap && cat || sed -e 's/^A/B/' -e t -e 's/^./A/'", "another key")]
    public void A_program_that_does_not_give_the_key_back_gets_no_slot(string script, string why) =>
        Assert.Contains(why, WhyNoSlot(Script(script)), StringComparison.Ordinal);

    [Theory]
    [InlineData("#!/bin/sh\ncat\n", "chmod +x")]
    [InlineData("\ufeff\r\n#! /usr/bin/env python3\r\n", "chmod +x")]
    [InlineData("\u007fELF\u0002", "chmod +x")]
    [InlineData("fastblock-image-key 0123\n", "damaged")]
    [InlineData("  fastblock-data-key\n0123\n", "damaged")]
    [InlineData("# Opens encrypted images of fastblock: keep it secret, and keep a copy.\n", "damaged")]
    [InlineData("-----BEGIN PUBLIC KEY-----\nMCow\n", "another purpose")]
    [InlineData("fastblock-key-1:AAAA", "another purpose")]
    [InlineData("case $1 in\nwrap) vault write ;;\nesac\n", "chmod +x")]
    [InlineData("exec kms-wrap \"$@\"\n", "chmod +x")]
    [InlineData("{\"kty\":\"oct\",\"k\":\"Gawg\"}\n", "JSON")]
    [InlineData("null\n", "only null")]
    [InlineData(" \t \n", "blanks")]
    public void What_looks_like_a_program_or_a_key_is_no_new_passphrase(string text, string why)
    {
        string file = FileOf("odd", text);
        Assert.Contains(why, WhyNoSlot(file), StringComparison.Ordinal);
        Assert.Contains(why, Open(file).WhyNot, StringComparison.Ordinal);
        // A slot that an earlier version has made of it still opens.
        ImageSecret typed = new(ImageSecretKind.Passphrase, new SecretPlace(file).Read(Image).Bytes, "typed");
        _record.Slots.Add(KeySlots.Wrap(_key, typed, Image, "", KernelSecrets.Instance, rounds: 100).Slot);
        Assert.NotNull(Open(file).Key);
    }

    [Fact]
    public void A_key_file_stays_one_with_an_x_bit_and_as_utf_16()
    {
        Assert.Equal(1u, Add(PathOf("made.key")));
        File.WriteAllText(PathOf("wide"), File.ReadAllText(PathOf("made.key")), System.Text.Encoding.Unicode);
        Assert.Equal(1u, Open(PathOf("wide")).Number);
        File.SetUnixFileMode(PathOf("made.key"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(1u, Open(PathOf("made.key")).Number);
        Assert.Equal(2u, Add(FileOf("generated", "#!x9$Tk\n")));
        Assert.Equal(3u, Add(FileOf("words", "a sandwich for $1\n")));
    }

    [Theory]
    [InlineData("\ufeff", "")]
    [InlineData("  ", " ")]
    public void A_padded_key_file_opens_its_slot_and_that_of_its_text(string before, string after)
    {
        Assert.Equal(1u, Add(PathOf("made.key")));
        string padded = FileOf("padded", before + File.ReadAllLines(PathOf("made.key"))[1] + after);
        Assert.Equal(1u, Open(padded).Number);
        ImageSecret typed = new(ImageSecretKind.Passphrase, File.ReadAllBytes(padded), "typed");
        _record.Slots[0] = KeySlots.Wrap(_key, typed, Image, "", KernelSecrets.Instance, rounds: 100).Slot;
        Assert.NotNull(Open(padded).Key);
    }

    /// <param name="form">{0} is the comment, {1} the word, {2} and {3} are the halves of the key.</param>
    [Theory]
    [InlineData("{0} {1} {2}{3}")]
    [InlineData("{0}{1} {2}{3}")]
    [InlineData("key: |\n    {0}\n    {1} {2}{3}\n")]
    [InlineData("\"{0}\\n{1} {2}{3}\\n\"")]
    [InlineData("> {0}\r\n> {1}\r\n> {2}\r\n> {3}\r\n\r\nbest regards")]
    [InlineData("{1}\u00a0{2}{3}")]
    public void A_key_file_opens_as_people_paste_it(string form)
    {
        Assert.Equal(1u, Add(PathOf("made.key")));
        string[] lines = File.ReadAllLines(PathOf("made.key")), words = lines[1].Split(' ');
        string pasted = FileOf("pasted", string.Format(null, form, lines[0], words[0], words[1][..40], words[1][40..]));
        Assert.Equal(1u, Open(pasted).Number);
        File.SetUnixFileMode(pasted, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(1u, Open(pasted).Number);
    }

    [Theory]
    [InlineData("\ufeffwords\r\n", false, "byte order mark")]
    [InlineData("words\n", true, "UTF-16")]
    [InlineData("words\n\n", false, "empty line")]
    [InlineData("words \n", false, "blank")]
    public void What_an_editor_has_added_to_a_passphrase_is_named(string text, bool isWide, string why)
    {
        _ = Add(FileOf("right", "words\n"));
        string file = FileOf("edited", text);
        if (isWide) { File.WriteAllText(file, text, System.Text.Encoding.Unicode); }
        Assert.Contains(why, Open(file).WhyNot, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("#!/bin/sh\r\ncat\r\n", "CR LF")]
    [InlineData("#!/bin/missing\n", "interpreter is missing (#!/bin/missing)")]
    [InlineData("\ufeff#!/bin/sh\ncat\n", "byte order mark")]
    [InlineData("hunter2\n", "chmod -x")]
    [InlineData("#!hunter2\n", "chmod -x")]
    [InlineData("#!hunter2\r\n", "chmod -x")]
    public void A_program_that_does_not_start_is_explained(string text, string why)
    {
        string program = Script("");
        File.WriteAllText(program, text);
        Assert.Contains(why, WhyNoSlot(program), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter", WhyNoSlot(program), StringComparison.Ordinal);
    }

    /// <summary>A loop of links stands for a folder without rights, which would not stop root.</summary>
    [Fact]
    public void A_folder_that_cannot_be_searched_opens_no_image()
    {
        _ = FileOf("default", "words");
        _ = File.CreateSymbolicLink(PathOf("vol"), "vol");
        Assert.Contains("too many levels", KeyringOf(_folder).WhyNotPlain(Image), StringComparison.Ordinal);
        Assert.Contains("too many levels", Assert.Throws<OperatorException>(() => Open(_folder)).Message,
            StringComparison.Ordinal);
        Assert.Null(KeyringOf(_folder).WhyNotPlain("other/plain"));
    }

    [Theory]
    [InlineData("cat", "")]
    [InlineData("exit 7", "exit code 7")]
    public void A_program_is_done_although_its_child_keeps_the_output_open(string then, string why)
    {
        Assert.Equal(1u, Add(Script("cat")));
        // The child ends with the folder of this test.
        OpenedSlot opened = Open(Script($"while test -e $0; do sleep 1; done 2>/dev/null &\n{then}"));
        Assert.Contains(why, opened.WhyNot, StringComparison.Ordinal);
        Assert.Equal(why.Length == 0, opened.Key is not null);
    }

    [Fact]
    public void The_last_slot_beside_those_of_null_is_not_removed()
    {
        ImageSpec spec = ImageSpec.Parse(Image);
        Assert.Equal(1u, Add(PathOf("made.key")));
        Assert.Null(ImageKeySubcommands.RestOf(_record, 1, spec, isProved: false));
        _record.Slots.Add(new ImageKeySlot
        {
            Number = 2,
            Kind = ImageKeyKind.ImageKeyProgram,
            Wrapped = Google.Protobuf.ByteString.CopyFromUtf8("null"),
        });
        Assert.Equal(ExitCode.WrongState,
            Assert.Throws<OperatorException>(() => ImageKeySubcommands.RestOf(_record, 1, spec, isProved: false)).Code);
        Assert.Equal(2u, Assert.Single(ImageKeySubcommands.RestOf(_record, 1, spec, isProved: true)!.Slots).Number);
        Assert.NotNull(ImageKeySubcommands.RestOf(_record, 2, spec, isProved: false));
        Assert.Equal(3u, Add(Script("cat")));
        Assert.NotNull(ImageKeySubcommands.RestOf(_record, 1, spec, isProved: false));
    }

    [Fact]
    public void Only_the_failure_of_a_program_may_pass()
    {
        _ = Add(Script("cat"));
        ImageInfo image = new() { Encryption = new ImageCipherInfo(ImageCipherInfo.AesXts, _key.Check) };
        bool MayPass(string place) =>
            Await(reactor => KeyringOf(place).UnlockAsync(reactor, Image, image, _record, long.MaxValue), out _)
                .MayPass;
        Assert.Equal((true, false), (MayPass(Script("exit 7")), MayPass(PathOf("missing"))));
    }

    [Fact]
    public void The_folder_of_keys_is_not_looked_at_on_the_reactor()
    {
        _ = Add(_folder);
        Assert.Contains("not encrypted",
            Await(reactor => KeyringOf(_folder).WhyNotPlainAsync(reactor, Image, long.MaxValue), out bool isAtOnce)
                .WhyNot,
            StringComparison.Ordinal);
        Assert.False(isAtOnce);
    }

    /// <summary>A pipe without a writer stands for a mount that hangs.</summary>
    [Fact]
    public void A_key_that_cannot_be_read_in_time_fails_the_open_and_counts_as_hung()
    {
        _ = Add(PathOf("made.key"));
        string path = PathOf("pipe");
        using (Process pipe = Process.Start("mkfifo", path)) { pipe.WaitForExit(); }
        ImageInfo image = new() { Encryption = new ImageCipherInfo(ImageCipherInfo.AesXts, _key.Check) };
        ImageKeyring keys = KeyringOf(path);
        UnlockResult late = Await(reactor => keys.UnlockAsync(reactor, Image, image, _record, deadline: 0), out _);
        Assert.True(late is { Key: null, MayPass: true });
        Assert.Contains($"{path} gives no answer", late.Text, StringComparison.Ordinal);
        Assert.True(SpinWait.SpinUntil(() => keys.Hung().Count == 1, KeyProgram.TimeLimitMillis));
        using (FileStream writer = new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            writer.Write(File.ReadAllBytes(PathOf("made.key")));
        }
        Assert.NotNull(Await(reactor => keys.UnlockAsync(reactor, Image, image, _record, long.MaxValue), out _).Key);
        Assert.Empty(keys.Hung());
    }

    /// <summary>The warning of the look blocks, as a mount would.</summary>
    [Fact]
    public void A_look_that_hangs_fails_the_open_of_a_plain_image_and_is_not_repeated()
    {
        string path = FileOf("words", "words");
        HeldLog output = new();
        ImageKeyring keys = new(new SecretPlace(path), isGiven: true, BootClock.Instance,
            new Log("keys", BootClock.Instance, output))
        {
            ServesManyImages = true,
        };
        for (int i = 0; i < 2; i++)
        {
            (string? wrong, bool mayPass) = Await(reactor => keys.WhyNotPlainAsync(reactor, Image, 0), out _);
            Assert.Contains($"{path} gives no answer", wrong, StringComparison.Ordinal);
            Assert.True(mayPass);
        }
        output.Free();
        Assert.Null(Await(reactor => keys.WhyNotPlainAsync(reactor, Image, long.MaxValue), out _).WhyNot);
        Assert.InRange(output.Lines, 1, 2); // the last open may have a look of its own
        Assert.Null(Await(reactor => KeyringOf("").WhyNotPlainAsync(reactor, Image, 0), out bool isAtOnce).WhyNot);
        Assert.True(isAtOnce);
    }

    private static ImageKeyring KeyringOf(string place) => new(new SecretPlace(place), isGiven: true,
        BootClock.Instance, new Log("keys", BootClock.Instance, new StderrLogOutput()));

    private static T Await<T>(Func<Reactor, ReactorTask<T>> work, out bool isAtOnce)
    {
        using BufferPool buffers = new([(4096, 1)]);
        Reactor reactor = new(0, BootClock.Instance, new Prng(1), new NullEventSource(), buffers);
        List<T> results = [];
        async ReactorTask RunAsync() => results.Add(await work(reactor));
        RunAsync().Start();
        isAtOnce = results.Count > 0;
        Assert.True(SpinWait.SpinUntil(() =>
        {
            _ = reactor.RunOnce();
            return results.Count > 0;
        }, KeyProgram.TimeLimitMillis));
        return results[0];
    }

    private string WhyNoSlot(string place)
    {
        (ImageKeySlot? slot, string wrong) =
            KeySlots.Wrap(_key, new SecretPlace(place).Read(Image), Image, "", KernelSecrets.Instance, rounds: 100);
        Assert.Null(slot);
        return wrong;
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private string FileOf(string name, string text)
    {
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }

    private string Script(string text)
    {
        string path = FileOf($"program{text.Length}", $"#!/bin/sh\n{text}\n");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.UserWrite);
        return path;
    }

    private uint Add(string place)
    {
        ImageSecret secret = new SecretPlace(place).ReadOrMake(Image, KernelSecrets.Instance, out _);
        (ImageKeySlot? slot, string wrong) = KeySlots.Wrap(_key, secret, Image, "", KernelSecrets.Instance,
            rounds: 100);
        Assert.Equal("", wrong);
        slot!.Number = (uint)_record.Slots.Count + 1;
        _record.Slots.Add(slot);
        return slot.Number;
    }

    private OpenedSlot Open(string place) =>
        KeySlots.Unwrap(_record, new SecretPlace(place).Read(Image), Image, _key.Check);

    private sealed class HeldLog : ILogOutput
    {
        private volatile bool _isFree;

        public int Lines { get; private set; }

        public void Free() => _isFree = true;

        public void Write(string line)
        {
            Lines++;
            _ = SpinWait.SpinUntil(() => _isFree, KeyProgram.TimeLimitMillis);
        }
    }
}
