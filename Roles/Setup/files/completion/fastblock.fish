# Completion for fish: 'fastblock complete' knows the words.
function __fastblock_complete
    set -l before (commandline --current-process --tokenize --cut-at-cursor)
    set -l word (commandline --current-token --cut-at-cursor)
    set -l program (string replace --regex '^~' -- $HOME $before[1])
    for answer in (command $program complete -- "$(string escape -- $before | string join ' ') $word" 2> /dev/null)
        if test "$answer" = '<files>'
            # For a command that it does not know, fish offers files.
            complete --do-complete "__fastblock_unknown $word"
        else
            printf '%s\n' $answer
        end
    end
end
complete --command fastblock --no-files --arguments '(__fastblock_complete)'
