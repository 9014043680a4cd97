namespace Fastblock.Roles.Nvmf.Wire;

/// <summary>What host and controller agreed on in ICReq and ICResp.</summary>
/// <param name="AlignBytes">Alignment that the host wants for data, from the start of the PDU.</param>
internal readonly record struct WireOptions(bool HeaderDigest, bool DataDigest, int AlignBytes);
