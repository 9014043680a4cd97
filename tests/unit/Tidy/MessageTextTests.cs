using System.IO;
using System.Linq;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Fastblock.Net.Proto;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Tidy;

/// <summary>The native executable has no text for a message of the protocol: see
/// Roles/Shared/Metrics/Substitutions.xml.</summary>
public sealed class MessageTextTests
{
    [Fact]
    public void The_product_puts_no_message_into_a_string()
    {
        Assert.Empty(MessagesInStringsOf(typeof(ControlReply).Module));
        Assert.Contains(nameof(ControlReply), MessagesInStringsOf(GetType().Module)); // TenantTests prints replies
    }

    private static string[] MessagesInStringsOf(Module module)
    {
        using PEReader file = new(File.OpenRead(module.FullyQualifiedName));
        MetadataReader tables = file.GetMetadataReader();
        System.Type[] any = [typeof(int), typeof(int), typeof(int)]; // for the parameters of generic callers
        return [.. Enumerable.Range(1, tables.GetTableRowCount(TableIndex.MethodSpec))
            .Select(MetadataTokens.MethodSpecificationHandle)
            .Where(call => tables.GetMethodSpecification(call).Method is { Kind: HandleKind.MemberReference } method
                && tables.GetString(tables.GetMemberReference((MemberReferenceHandle)method).Name) is "AppendFormatted")
            .Select(call => module.ResolveMethod(MetadataTokens.GetToken(call), any, any)!.GetGenericArguments()[0])
            .Where(type => type.IsAssignableTo(typeof(IMessage))).Select(type => type.Name)];
    }
}
