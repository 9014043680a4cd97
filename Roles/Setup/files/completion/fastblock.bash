# Completion for bash: 'fastblock complete' knows the words.
_fastblock() {
    local line=${COMP_LINE:0:COMP_POINT} word head
    # Bash replaces only the part of a word after = or a colon.
    head=${line##*[[:space:]]}
    head=${head%"$2"}
    head=${head#[\"\']}
    COMPREPLY=()
    while IFS=$'\t' read -r word _; do
        if [[ $word == '<files>' ]]; then compopt -o default; else COMPREPLY+=("${word#"$head"}"); fi
    done < <("${1/#\~/$HOME}" complete -- "$line" 2> /dev/null)
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *[/@] ]]; then compopt -o nospace; fi
}
complete -F _fastblock fastblock
