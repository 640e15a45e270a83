/** `vivarium watch`: prints changes as they happen, across reconnects and new sessions. */
import { command, PATH, refuse } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'
import { valueFields, withValue } from './znode-value.ts'

export const watch = command({
  name: 'watch',
  summary: 'prints the changes of a znode as they come',
  details: `First it prints what is "present", then what is "created", "changed" or "deleted", until SIGINT or SIGTERM.
The znode need not exist. Of a burst of changes, or those during a lost connection, it prints at least the result.`,
  operands: [PATH],
  flags: {
    recursive: { short: 'r', help: 'watches the whole subtree' },
    children: { help: 'watches which children it has' },
    events: { help: 'prints every event, without values; "gap" says that some may be missing' },
    count: { short: 'n', value: 'N', range: [1, 2 ** 31 - 1], help: 'ends after this many changes' },
    ...serverFlags,
  },
  examples: [
    'vivarium watch /config --recursive --json',
    'vivarium watch /members --children',
    'vivarium watch /release --count 1 && ./deploy',
  ],
  exitCodes: { 0: '--count is reached; without --count, ended by a signal' },
  async run({ operands: [path], flags, connect, out, signal }) {
    if (flags.children && (flags.recursive || flags.events)) refuse('--children excludes --recursive and --events')
    const { eventLines, stateLines } = await import('./watch-lines.ts')
    const zk = await connect({ onExpiry: 'renew' })
    const whyStale = `the connection is lost${flags.recursive ? ', or writes outpace the reads' : ''}`
    let changes = 0
    for await (const line of (flags.events ? eventLines : stateLines)(zk, path!, flags, signal)) {
      if (line === 'watching') out.diagnostic({ kind: line, path }, `watching ${path}`)
      else if (line === 'stale') out.diagnostic({ kind: line, path }, `${whyStale}; trying again`)
      else {
        const { value, ...fields } = line
        out.names({ ...fields, ...(line.stat && valueFields(value)) }, withValue(`${line.type} ${line.path}`, value))
        await out.drained()
        if (line.type !== 'present' && line.type !== 'gap' && ++changes === flags.count) return
      }
    }
    // The command after `watch --count 1 &&` must not run unless the change happened.
    if (flags.count !== undefined) signal.throwIfAborted()
  },
})
