using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Reads the settings that the store keeps for roles and servers.</summary>
internal static class StoredSettings
{
    /// <summary>Returns the settings that were set for exactly this role or server.</summary>
    public static SettingList Of(MonStore store, string target) =>
        store.TryGet(StoreKeys.Config + target, out StoreValue value)
        && ProtoReader.TryParse(SettingList.Parser, value.Bytes, out SettingList list) ? list : new SettingList();

    /// <summary>Returns the settings of a server's role, then its own.</summary>
    public static SettingList For(MonStore store, string server)
    {
        SettingList list = Of(store, RunTimeSettings.RoleOf(server));
        list.Settings.AddRange(Of(store, server).Settings);
        return list;
    }
}
