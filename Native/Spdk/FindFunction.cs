namespace Fastblock.Native.Spdk;

/// <summary>Returns the address of a function of SPDK by its name.</summary>
internal unsafe delegate void* FindFunction(string name);
