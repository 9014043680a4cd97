using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.Access;
using Fastblock.Tests.Unit.Config;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Keys;

/// <summary>Goal: the rule of every request agrees with the monitors and with the manual.</summary>
public sealed class RequestRulesTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    /// <summary>Returns an empty request of each kind.</summary>
    private static IEnumerable<(string Name, ControlRequest Request, RequestRule Rule)> All()
    {
        foreach (FieldDescriptor field in ControlRequest.Descriptor.Oneofs.Single().Fields)
        {
            ControlRequest request = new();
            field.Accessor.SetValue(request, (IMessage)Activator.CreateInstance(field.MessageType.ClrType)!);
            yield return (field.Name, request, RequestRules.Of(request.CommandCase));
        }
    }

    [Fact]
    public void The_leader_decides_exactly_the_requests_that_the_rules_give_it()
    {
        foreach ((string name, ControlRequest request, RequestRule rule) in All())
        {
            if (request.MonRecover is not null) { continue; } // it waits for OSDs, so MapRecovery has it
            Assert.True(rule.By is AnsweredBy.Leader != IsUnknown(_mon.Do(request)),
                $"RequestRules and RequestDispatcher disagree about {name}");
        }
    }

    [Fact]
    public void The_answer_to_an_unknown_request_is_the_released_one()
    {
        ControlReply released = ControlCodec.Reply(ControlStatus.StatusInvalid,
            "this monitor does not know the command: it may be older than the program");
        Assert.Equal(released, _mon.Do(new ControlRequest()));
        Assert.True(IsUnknown(released));
        Assert.False(IsUnknown(_mon.Do(new ControlRequest { PoolCreate = new PoolCreateRequest() })));
    }

    [Fact]
    public void The_manual_lists_who_answers_each_request()
    {
        StringBuilder text = new("```\nserver   requests\n");
        foreach (IGrouping<AnsweredBy, string> group in
            All().GroupBy(one => one.Rule.By, one => one.Name).OrderBy(group => group.Key))
        {
            string line = $"{group.Key,-8}";
            foreach (string name in group.Order(StringComparer.Ordinal))
            {
                if (line.Length + name.Length >= 100)
                {
                    _ = text.Append(line).Append('\n');
                    line = new string(' ', 8);
                }
                line += $" {name}";
            }
            _ = text.Append(line).Append('\n');
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs/internals/wire-protocol-control.md"), "requests",
            $"{text}```\n");
    }

    private static bool IsUnknown(ControlReply reply) => !ReferenceEquals(UnknownRequest.Explain(reply), reply);
}
