namespace Fastblock.Roles.Shared.Metrics;

/// <summary>The answer to a path that only one role serves.</summary>
/// <param name="Status">Code and words: "200 OK".</param>
/// <param name="Headers">Further header lines, each with its line end.</param>
internal sealed record PageAnswer(string Status, string ContentType, string Body, string Headers = "");
