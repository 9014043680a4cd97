using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Label;

/// <summary>Chooses among all copies of a label: the newest valid one; without any, the best explanation.</summary>
internal sealed class LabelChoice
{
    private DeviceLabel? _newest;
    private ushort _otherVersion;
    private int _damaged;
    private int _valid;
    private Errno _error;

    public void Add(Errno status, ReadOnlySpan<byte> block, long ownOffset)
    {
        if (status is not Errno.None)
        {
            _error = status;
            return;
        }
        switch (LabelFormat.TryRead(block, ownOffset, out ushort version, out DeviceLabel? label))
        {
            case BlockState.Valid when label is null: _otherVersion = version; break;
            case BlockState.Valid:
                // The end of a device that was copied to a larger disk may have the label of that disk's earlier use.
                bool isNewer = _newest is null || (label.Device == _newest.Device && label.Sequence > _newest.Sequence);
                if (isNewer) { _newest = label; }
                _valid++;
                break;
            case BlockState.Damaged or BlockState.Misdirected: _damaged++; break;
            default: break;
        }
    }

    public LabelResult Result()
    {
        if (_otherVersion != 0)
        {
            return new LabelResult(LabelStatus.UnknownVersion, null,
                $"the device has format version {_otherVersion}, this program knows version {LabelFormat.Version}: "
                + $"use the fastblock version that formatted or upgraded it");
        }
        if (_newest is not null) { return new LabelResult(LabelStatus.Ok, _newest, "", _valid < LabelFormat.Copies); }
        if (_error is not Errno.None)
        {
            return new LabelResult(LabelStatus.Io, null, $"reading the device failed: {ErrnoText.Of(_error)}");
        }
        return _damaged > 0
            ? new LabelResult(LabelStatus.Damaged, null,
                "the device has a fastblock label but every copy of it is damaged")
            : new LabelResult(LabelStatus.NotFormatted, null, "the device is not formatted for fastblock");
    }
}
