namespace Fastblock.Native.Rdma;

/// <summary>A request to connect on its way from the listener's reactor to another one, which must adopt it.</summary>
/// <param name="OwnReads">See <see cref="RdmaEndpoint.OwnReads"/>.</param>
internal sealed record MovedRequest(nint Id, int OwnReads);
