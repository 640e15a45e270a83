/**
 * `vivarium completion`: the scripts for bash, zsh and fish, and the handler of their queries.
 * - A script has no list of commands. It sends the line up to the cursor through a pipe, so `ps` shows no secrets.
 * - The reply is a line `files` or `words`, then one candidate per line. No script evaluates a candidate.
 */
import type { Client } from '../../client/client.ts'
import { connect } from '../../zookeeper/client/connect.ts'
import { type Call, command, commandsOf } from '../command.ts'
import { readInput } from '../input.ts'
import { commandsNamed, flagValues, split } from '../parse.ts'
import { chooseConnection, connectionFlags, DEFAULT_SERVER, variableOf } from '../server-flags.ts'
import { COMPLETION_TIMEOUT_MS, candidatesFor } from '../shell/completions.ts'
import { scan, typedAs } from '../shell/words.ts'

const bash = `_vivarium() {
  local kind ending
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r ending; do COMPREPLY+=("$2$ending"); done
  } < <(printf %s "\${COMP_LINE:0:COMP_POINT}" | "$1" completion bash --answer 2>/dev/null)
  [[ $kind == files ]] || compopt +o default 2>/dev/null
  return 0
}
complete -o default -F _vivarium vivarium`

const zsh = `#compdef vivarium
_vivarium() {
  local line="\${words[1,CURRENT-1]} $QIPREFIX$PREFIX"
  local -a answer
  answer=("\${(@f)$(print -rn -- "$line" | "$words[1]" completion zsh --answer 2>/dev/null)}")
  compadd -- "\${(@)answer[2,-1]}" || { [[ $answer[1] == files ]] && _files }
}
if [[ $funcstack[1] == _vivarium ]]; then _vivarium "$@"; else compdef _vivarium vivarium; fi`

const fish = `function __vivarium_complete
  set -l words (commandline -opc)
  set -l line (commandline -pc | string collect)
  set -l answer (printf %s $line | $words[1] completion fish --answer 2>/dev/null)
  string join -- \\n $answer[2..]
  if test "$answer[1]" = files
    __fish_complete_path (commandline -ct)
  end
end
complete -c vivarium -f -a '(__vivarium_complete)'`

const scripts = new Map(Object.entries({ bash, zsh, fish }))

export const completion = command({
  name: 'completion',
  summary: 'prints the script that completes commands, flags and znodes in bash, zsh or fish',
  operands: [{ name: 'SHELL', kind: [...scripts.keys()] }],
  flags: { answer: { help: 'for the script: completes the line on standard input' } },
  examples: [
    'vivarium completion bash >> ~/.bashrc',
    'vivarium completion zsh > "$fpath[1]/_vivarium"',
    'vivarium completion fish > ~/.config/fish/completions/vivarium.fish',
  ],
  async run(call) {
    const shell = call.operands[0]!
    if (!call.flags.answer) return call.out.text(scripts.get(shell)!)
    const { words: before, last = '', quote } = scan(`${await readInput(call, '-')}`)
    const { words, takesFile } = await complete(before.slice(1), last, call)
    // bash inserts a candidate unquoted and splits words at : and =, so it gets only the escaped remainder.
    const candidates = shell === 'bash' ? words.map(word => typedAs(word.slice(last.length), quote)) : words
    call.out.text([takesFile ? 'files' : 'words', ...candidates].join('\n'))
  },
})

async function complete(before: readonly string[], word: string, { table, env, signal }: Omit<Call, 'flags'>) {
  const commands = commandsOf(table)
  const shortTimeoutEnv = { [variableOf('timeout')]: `${COMPLETION_TIMEOUT_MS}`, ...env }
  let zk: Client | undefined
  const childrenOf = async (parent: string): Promise<string[]> => {
    if (!word.startsWith('/')) return []
    const known = new Map(Object.entries(connectionFlags))
    const given = split(before, commandsNamed(before, commands)).flags.filter(({ name }) => known.has(name))
    const choice = { signal, defaultServer: DEFAULT_SERVER }
    const { server, options } = await chooseConnection(flagValues(given, known), shortTimeoutEnv, choice)
    zk ??= await connect(server, { ...options, signal })
    return zk.getChildren(parent.slice(0, -1) || '/')
  }
  try {
    return await candidatesFor(before, word, commands, childrenOf)
  } finally {
    await zk?.close()
  }
}
