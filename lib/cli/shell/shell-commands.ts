/** The commands of `vivarium shell`: those of the main table that need a session, and the shell's built-ins. */
import { type Command, type CommandTable, command, OPTIONAL_PATH, PATH } from '../command.js'
import { help } from '../commands/help.js'
import { statOf } from '../commands/znodes/read.js'
import { connectionFlags, jsonFlag } from '../server-flags.js'

export interface ShellState {
  workingPath: string
  hasEnded: boolean
}

export function shellTable(table: CommandTable, state: ShellState): CommandTable {
  const shared = [...table].map(([title, commands]) => {
    const remote = commands.filter(({ flags, outsideShell }) => 'server' in flags && !outsideShell)
    return [title, remote.map(withoutConnection)] as const
  })
  return new Map([...shared, ['The shell', [...movesOf(state), addauth, ephemerals, help]]])
}

function withoutConnection(command: Command): Command {
  const flags = Object.entries(command.flags).filter(([name]) => !(name in connectionFlags))
  return { ...command, flags: Object.fromEntries(flags) }
}

function movesOf(state: ShellState): Command[] {
  const plain = { operands: [], flags: {}, examples: [] }
  const end = async (): Promise<void> => {
    state.hasEnded = true
  }
  return [
    command({
      ...plain,
      name: 'cd',
      summary: 'changes the working znode, by default to the root',
      operands: [{ ...PATH, optional: true }],
      async run({ operands: [path = '/'], connect, signal }) {
        await statOf(await connect(), path, signal)
        state.workingPath = path
      },
    }),
    command({
      ...plain,
      name: 'pwd',
      summary: 'prints the working znode',
      run: async ({ out }) => out.result({ path: state.workingPath }, state.workingPath),
    }),
    command({ ...plain, name: 'exit', summary: 'ends the session and the shell, as Ctrl-D does', run: end }),
    command({ ...plain, name: 'quit', summary: 'is the same as exit', run: end }),
  ]
}

const addauth = command({
  name: 'addauth',
  summary: 'adds an identity to the session',
  operands: [{ name: 'SCHEME' }, { name: 'PROOF' }],
  flags: {},
  examples: ['addauth digest alice:secret'],
  run: async ({ operands: [scheme, proof], connect, signal }) => (await connect()).addAuth(scheme!, proof!, { signal }),
})

const ephemerals = command({
  name: 'ephemerals',
  knownAs: ['getEphemerals'],
  summary: 'lists the ephemeral znodes of the session',
  operands: [OPTIONAL_PATH],
  flags: jsonFlag,
  examples: ['ephemerals /members'],
  async run({ operands: [path], connect, signal, out }) {
    const paths = await (await connect()).getEphemerals(path, { signal })
    out.result({ paths }, paths)
  },
})
