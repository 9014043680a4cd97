namespace Fastblock.Roles.Bench.Scale;

/// <summary>One result of <see cref="ScaleBench"/>, with its name in JSON and its text for people.</summary>
internal sealed record ScaleFigure(string Name, string Text, double Value);
