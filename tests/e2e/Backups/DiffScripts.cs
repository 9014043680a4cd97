using System;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Scripts with which operators keep a folder of diffs. The commands must go on serving them.</summary>
internal static class DiffScripts
{
    private const string Nightly = """
        #!/bin/sh
        # nightly POOL/IMAGE FOLDER
        set -eu
        [ $# = 2 ] || { echo "usage: nightly POOL/IMAGE FOLDER" >&2; exit 2; }
        mkdir -p "$2"
        exec 9<"$2"
        flock -n 9 || { echo "$2 is in use" >&2; exit 1; }
        [ ! -s "$2/latest" ] || [ -e "$2/$(cat "$2/latest").diff" ] ||
            { echo "the newest diff of $2 is missing" >&2; exit 1; }
        last=$(ls "$2" | sed -n 's/\.diff$//p' | tail -n 1)
        new=backup-$(date -u +%Y%m%d-%H%M%S)
        [ "$new" \> "$last" ] || { echo "the clock is not past $last" >&2; exit 1; }
        fastblock snap create "$1@$new"
        fastblock image export-diff ${last:+--from-snap "$last" --after "$2/$last.diff"} \
            "$1@$new" "$2/next" --force || { fastblock snap rm "$1@$new"; exit 1; }
        mv "$2/next" "$2/$new.diff"
        echo "$new" > "$2/next"
        sync "$2/next" "$2"
        mv "$2/next" "$2/latest"
        sync "$2"
        [ -z "$last" ] || fastblock snap rm "$1@$last"
        """;

    private const string Merge = """
        (
            set -eu; cd backup/vm1; exec 9<.; flock 9
            set -- *.diff
            [ $# -ge 2 ] || exit 0
            fastblock image merge-diff "$1" "$2" next --force
            [ ! -e "$2.sum" ] || { sha256sum < next >> "$2.sum"; sync "$2.sum"; }
            mv next "$2"; sync .; rm -f "$1" "$1.sum"
        )
        """;

    private const string Restore = """
        last=$(cat backup/vm1/latest 2>/dev/null ||    # an older folder has no such file
            ls backup/vm1 | sed -En 's/\.diff(\.sum)?$//p' | tail -n 1)
        fastblock image import-diff backup/vm1 vol/vm1-restored --to "$last"
        """;

    /// <param name="options">For the commands that join diffs, each after a space.</param>
    /// <returns>The scripts that back up, merge and restore vol/IMAGE.</returns>
    public static string[] For(string image, string options = "") => Array.ConvertAll([Nightly, Merge, Restore],
        script => script.Replace("vm1", image, StringComparison.Ordinal)
            .Replace("merge-diff", $"merge-diff{options}", StringComparison.Ordinal)
            .Replace("import-diff", $"import-diff{options}", StringComparison.Ordinal) + "\n");
}
