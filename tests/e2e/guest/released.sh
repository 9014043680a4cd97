#!/bin/bash
# released.sh [VERSION [--check]] - prints the path of the executable of a release, from 0.1.0 to 0.4.0 (the default).
# Tests run only 0.4.0, the previous release. The older ones have written tests/fixtures.
# It is built from the history of this clone once (2 minutes of processor time), and kept in $XDG_CACHE_HOME/fastblock-guest.
# Exit code 77: this copy of the sources lacks that history. --check only finds that out.
set -u -o pipefail
case ${1:-0.4.0} in
    0.1.0) commit=782b7e7 runtime='' ;;
    0.2.0) commit=e14fa4e runtime=10.0.16 ;;
    0.3.0) commit=9205621f runtime=10.0.16 ;;
    0.4.0) commit=8a7f876d runtime='' ;;
    *) echo "released.sh: there is no release $1" >&2; exit 2 ;;
esac
cache=${XDG_CACHE_HOME:-$HOME/.cache}/fastblock-guest
top=$(dirname "$0")/../../..
if [ ! -e "$cache/fastblock-$commit" ]; then
    # git ends with 1 for a commit that it does not have, and with more where it does not work.
    [ -e "$top/.git" ] && git -C "$top" rev-parse --quiet --verify "$commit^{commit}" > /dev/null
    case $? in
        0) ;;
        1) echo "released.sh: this copy of the sources lacks commit $commit" >&2; exit 77 ;;
        *) exit 1 ;;
    esac
fi
[ "${2:-}" = --check ] && exit 0
mkdir -p "$cache" && exec 9> "$cache/released-$commit.lock" || exit 1
flock 9 # a test waits for a build that was started before it
if [ ! -e "$cache/fastblock-$commit" ]; then
    work=$(mktemp -d) || exit 1
    trap 'rm -rf "$work"' EXIT
    git -C "$top" archive $commit | tar -x -C "$work" || exit 1
    # A release keeps its own .NET. Each SDK would choose another patch of it, which not every feed has.
    [ -z "$runtime" ] || cat > "$work/Directory.Build.targets" <<END
<Project>
  <ItemGroup>
    <KnownILCompilerPack Update="Microsoft.DotNet.ILCompiler" ILCompilerPackVersion="$runtime" />
    <KnownRuntimePack Update="Microsoft.NETCore.App" LatestRuntimeFrameworkVersion="$runtime" />
    <KnownFrameworkReference Update="@(KnownFrameworkReference)" LatestRuntimeFrameworkVersion="$runtime" />
  </ItemGroup>
</Project>
END
    export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 # both only slow the compiler down
    # No server of the build may outlive it: it would keep the lock.
    dotnet publish "$work/fastblock.csproj" -c Release -o "$work/out" --nologo -v quiet --disable-build-servers \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -p:EnforceCodeStyleInBuild=false -p:DebugType=none -p:DebugSymbols=false >&2 9>&- || exit 1
    cp "$work/out/fastblock" "$cache/$commit.new" && mv "$cache/$commit.new" "$cache/fastblock-$commit" || exit 1
fi
echo "$cache/fastblock-$commit"
