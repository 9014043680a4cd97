#compdef fastblock
# Completion for zsh: 'fastblock complete' knows the words.
local answer word files= program=${(Q)words[1]} result=1
local -a described pools
for answer in ${(f)"$(${~program} complete -- "${words[1,CURRENT-1]} $PREFIX" 2> /dev/null)"}; do
    word=${answer%%$'\t'*}
    case $answer in
        '<files>') files=yes ;;
        *$'\t'*) described+=("${word//:/\\:}:${answer#*$'\t'}") ;;
        *[/@]) pools+=("$word") ;;
        *) described+=("${word//:/\\:}") ;;
    esac
done
(( $#described )) && _describe fastblock described && result=0
(( $#pools )) && compadd -S '' -a pools && result=0
if [[ -n $files ]]; then
    compset -P '--[^=]#='
    _files && result=0
fi
return result
