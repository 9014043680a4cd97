namespace Fastblock.Native.Spdk;

/// <summary>The functions of SPDK's blobstore and of the thread that it runs on, as spdk/blob.h and spdk/thread.h
/// declare them. Where the last two arguments are a callback and its argument, the outcome comes there.</summary>
internal sealed unsafe class BlobFunctions(FindFunction find)
{

    /// <summary>Two schedulers, bytes of their context, number of messages.</summary>
    public readonly delegate* unmanaged<void*, void*, nuint, nuint, int> spdk_thread_lib_init_ext =
        (delegate* unmanaged<void*, void*, nuint, nuint, int>)find("spdk_thread_lib_init_ext");
    public readonly delegate* unmanaged<byte*, void*, void*> spdk_thread_create =
        (delegate* unmanaged<byte*, void*, void*>)find("spdk_thread_create");
    public readonly delegate* unmanaged<void*, void> spdk_set_thread =
        (delegate* unmanaged<void*, void>)find("spdk_set_thread");
    public readonly delegate* unmanaged<void*, uint, ulong, int> spdk_thread_poll =
        (delegate* unmanaged<void*, uint, ulong, int>)find("spdk_thread_poll");
    public readonly delegate* unmanaged<BlobStoreOptions*, nuint, void> spdk_bs_opts_init =
        (delegate* unmanaged<BlobStoreOptions*, nuint, void>)find("spdk_bs_opts_init");
    public readonly delegate* unmanaged<void*, BlobStoreOptions*, void*, void*, void> spdk_bs_init =
        (delegate* unmanaged<void*, BlobStoreOptions*, void*, void*, void>)find("spdk_bs_init");
    public readonly delegate* unmanaged<void*, void*, void*, void*, void> spdk_bs_load =
        (delegate* unmanaged<void*, void*, void*, void*, void>)find("spdk_bs_load");
    public readonly delegate* unmanaged<void*, void*, void*, void> spdk_bs_unload =
        (delegate* unmanaged<void*, void*, void*, void>)find("spdk_bs_unload");
    public readonly delegate* unmanaged<void*, ulong, void*, void*, void> spdk_bs_set_super =
        (delegate* unmanaged<void*, ulong, void*, void*, void>)find("spdk_bs_set_super");
    public readonly delegate* unmanaged<void*, ulong> spdk_bs_get_cluster_size =
        (delegate* unmanaged<void*, ulong>)find("spdk_bs_get_cluster_size");
    public readonly delegate* unmanaged<void*, ulong> spdk_bs_get_io_unit_size =
        (delegate* unmanaged<void*, ulong>)find("spdk_bs_get_io_unit_size");
    public readonly delegate* unmanaged<void*, ulong> spdk_bs_free_cluster_count =
        (delegate* unmanaged<void*, ulong>)find("spdk_bs_free_cluster_count");
    public readonly delegate* unmanaged<void*, void*, void*, void> spdk_bs_iter_first =
        (delegate* unmanaged<void*, void*, void*, void>)find("spdk_bs_iter_first");

    /// <summary>Store, the present blob, which it closes, callback, its argument.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void*, void> spdk_bs_iter_next =
        (delegate* unmanaged<void*, void*, void*, void*, void>)find("spdk_bs_iter_next");
    public readonly delegate* unmanaged<void*, void*> spdk_bs_alloc_io_channel =
        (delegate* unmanaged<void*, void*>)find("spdk_bs_alloc_io_channel");
    public readonly delegate* unmanaged<void*, void> spdk_bs_free_io_channel =
        (delegate* unmanaged<void*, void>)find("spdk_bs_free_io_channel");
    public readonly delegate* unmanaged<BlobOptions*, nuint, void> spdk_blob_opts_init =
        (delegate* unmanaged<BlobOptions*, nuint, void>)find("spdk_blob_opts_init");
    public readonly delegate* unmanaged<void*, BlobOptions*, void*, void*, void> spdk_bs_create_blob_ext =
        (delegate* unmanaged<void*, BlobOptions*, void*, void*, void>)find("spdk_bs_create_blob_ext");
    public readonly delegate* unmanaged<void*, void*, void*, void> spdk_blob_close =
        (delegate* unmanaged<void*, void*, void*, void>)find("spdk_blob_close");
    public readonly delegate* unmanaged<void*, ulong> spdk_blob_get_num_clusters =
        (delegate* unmanaged<void*, ulong>)find("spdk_blob_get_num_clusters");
    public readonly delegate* unmanaged<void*, byte> spdk_blob_is_thin_provisioned =
        (delegate* unmanaged<void*, byte>)find("spdk_blob_is_thin_provisioned");
    public readonly delegate* unmanaged<void*, byte> spdk_blob_is_read_only =
        (delegate* unmanaged<void*, byte>)find("spdk_blob_is_read_only");
    public readonly delegate* unmanaged<void*, byte*, byte**, nuint*, int> spdk_blob_get_xattr_value =
        (delegate* unmanaged<void*, byte*, byte**, nuint*, int>)find("spdk_blob_get_xattr_value");

    /// <summary>Blob, channel, memory, first unit, units, callback, its argument.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, ulong, ulong, void*, void*, void> spdk_blob_io_read =
        (delegate* unmanaged<void*, void*, void*, ulong, ulong, void*, void*, void>)find("spdk_blob_io_read");
}
