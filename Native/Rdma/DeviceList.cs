using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Rdma;

/// <summary>The devices that librdmacm has open for the whole process. The removal of a device in software, such as
/// soft-RoCE, waits until every process has closed it. The library does that when it lists its devices, but never for
/// the last one.</summary>
internal sealed unsafe class DeviceList(RdmaFunctions api)
{
    /// <summary>Offset of the two descriptors in struct ibv_context.</summary>
    private const int DescriptorsOffset = 264;

    private readonly Lock _lock = new();
    private readonly List<int> _descriptors = [];
    private int _users;

    /// <summary>Counts a reactor that makes or has destroyed its queues on a device; from any thread.</summary>
    public void ChangeUsers(int change)
    {
        lock (_lock) { _users += change; }
    }

    /// <summary>Counts the devices, and lets go of those that are gone. A slow call.</summary>
    public int Refresh()
    {
        lock (_lock)
        {
            int count = 0;
            byte** contexts = (byte**)api.rdma_get_devices(&count);
            if (contexts is null)
            {
                if (_users == 0) { HangUp(); }
                return 0;
            }
            _descriptors.Clear();
            for (int i = 0; i < 2 * count; i++)
            {
                _descriptors.Add(((int*)(contexts[i / 2] + DescriptorsOffset))[i % 2]);
            }
            api.rdma_free_devices(contexts);
            return count;
        }
    }

    /// <summary>Closes the files, and keeps their numbers: the library closes these when a device appears again.
    /// </summary>
    private void HangUp()
    {
        int nothing = _descriptors.Count == 0 ? -1 : Libc.open("/dev/null", Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        if (nothing < 0) { return; }
        foreach (int fd in _descriptors) { _ = Libc.dup3(nothing, fd, Libc.O_CLOEXEC); }
        _descriptors.Clear();
        _ = Libc.close(nothing);
    }
}
