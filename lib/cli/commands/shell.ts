/** `vivarium shell`. */
import { command } from '../command.ts'
import { serverFlags } from '../server-flags.ts'

export const shell = command({
  name: 'shell',
  summary: 'reads commands for one session, with completion and history',
  details: `Tab completes, Ctrl-C ends the running command, Ctrl-D ends the shell. "help" lists its commands.
The history is in ~/.vivarium_history, or in the file that VIVARIUM_HISTORY names.
An empty name keeps no history. Lines with credentials are left out, and so are lines that begin with a space.
Paths may be relative, and ephemeral znodes live until the shell ends.
Quotes, backslashes and # work as in sh, and nothing is expanded. Single quotes keep all of a value.
A JSON object or array needs no quotes: set /config {"retries": 3} stores exactly that text.
From a file or a pipe it ends at the first command that fails, with the exit code of that command.`,
  operands: [],
  flags: serverFlags,
  outsideShell: true,
  examples: ['vivarium shell --server zk1:2181', 'vivarium shell < setup.txt'],
  async run(call) {
    const { Shell } = await import('../shell/shell.ts')
    return new Shell(call, await call.connect({ onExpiry: 'renew' })).run()
  },
})
