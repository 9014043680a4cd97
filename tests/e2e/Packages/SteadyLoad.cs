using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>A run of tests/e2e/guest/steady.c in a guest.</summary>
internal sealed class SteadyLoad(DebianGuest guest, string state)
{
    /// <summary>Waits for writes that began after this call. No I/O may have failed.</summary>
    public void AwaitMore()
    {
        string before = guest.Run($"echo \"$(< {state})\"");
        Assert.Matches(@"^\d+$", before);
        Assert.Matches(@"^\d+$", guest.Await($"read -r now < {state}; echo $now; "
            + $"[[ $now == failed* ]] || (( now > {before} + 1 ))"));
    }

    /// <summary>Ends the load, which then reads everything back.</summary>
    public void Finish()
    {
        AwaitMore();
        Assert.Equal("ok", guest.Await($": > {state}.stop; read -r now < {state}; echo $now; [[ $now == [a-z]* ]]"));
    }
}
