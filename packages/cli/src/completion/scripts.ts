/**
 * The scripts list no commands, so they stay valid across upgrades. They pass the line up to the cursor to `quorumfs`,
 * which answers `files` (the shell completes local files) or `words`, followed by one candidate per line.
 */
export const completeFlag = "--complete-line";

const bash = `# Completion of quorumfs in bash. Add to ~/.bashrc: source <(quorumfs completion bash)
_quorumfs() {
  local kind word
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r word; do COMPREPLY+=("$word"); done
  } < <(quorumfs ${completeFlag} "\${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
  # bash 3 has no compopt.
  if [[ $kind != files ]]; then compopt +o default 2>/dev/null; fi
  if [[ \${COMPREPLY[0]-} == */ ]]; then compopt -o nospace 2>/dev/null; fi
  return 0
}
complete -o default -F _quorumfs quorumfs
`;

const zsh = `#compdef quorumfs
# Completion of quorumfs in zsh. Add to ~/.zshrc: source <(quorumfs completion zsh)
_quorumfs() {
  local -a answer
  answer=("\${(@f)$(quorumfs ${completeFlag} "\${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
  if [[ $answer[1] == files ]]; then
    compset -P '--*='
    _files
  else
    shift answer
    compadd -S '' -- \${(M)answer:#*/}
    compadd -- \${answer:#*/}
  fi
}
if [[ $funcstack[1] == _quorumfs ]]; then
  _quorumfs
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
  compdef _quorumfs quorumfs
fi
`;

export const completionScripts: ReadonlyMap<string, string> = new Map(Object.entries({ bash, zsh }));
