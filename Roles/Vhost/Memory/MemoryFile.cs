namespace Fastblock.Roles.Vhost.Memory;

/// <summary>A file of tmpfs or hugetlbfs. Every memfd is one of the two.</summary>
/// <param name="IsHuge">True on hugetlbfs.</param>
/// <param name="IsSealed">True if the file cannot shrink.</param>
internal readonly record struct MemoryFile(ulong Device, ulong Inode, ulong PageBytes, bool IsHuge, bool IsSealed)
{
    /// <summary>True if an access may raise SIGBUS. The pool of huge pages may be empty when a page is due.</summary>
    public bool MayLosePages => IsHuge || !IsSealed;

    /// <summary>True if the file may come to end within a page. The rest of that page then turns into zeros, without a
    /// signal. hugetlbfs refuses such sizes.</summary>
    public bool MayShrinkUnnoticed => !IsHuge && !IsSealed;
}
