namespace Fastblock.Roles.Nvmf.Auth;

/// <summary>Reasons for which one side ends an authentication, as they go onto the wire.</summary>
internal enum ChapFailure : byte
{
    None = 0,
    WrongSecret = 1,
    UnknownProtocol = 2,
    UnknownChannel = 3,
    UnknownDigest = 4,
    UnknownGroup = 5,
    WrongPayload = 6,
    WrongMessage = 7,
}
