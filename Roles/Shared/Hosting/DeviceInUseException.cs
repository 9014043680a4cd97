using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Another process holds the device, or it is mounted.</summary>
internal sealed class DeviceInUseException(string text) : OperatorException(ExitCode.WrongState, text);
