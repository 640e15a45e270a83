/** `vivarium settings`, and the flag `--wait` of the commands that change settings. */
import { type Change, confirmChange, warningsOfEnded, warningsOfLeftOut } from '../../../client/calls/confirmation.ts'
import { acrossConnections, listConsumers, rowsOf } from '../../../client/calls/consumer-list.ts'
import type { Client } from '../../../client/client.ts'
import type { ConsumerRow } from '../../../model/messages/consumers.ts'
import { CONFIRM_MS } from '../../../model/timing.ts'
import { type Call, command, OPTIONAL_PATH, refuse } from '../../command.ts'
import { aligned, type Output } from '../../output.ts'
import { serverFlags } from '../../server-flags.ts'

const HEADINGS = ['PATH', 'SERVICE', 'INSTANCE', 'RELEASE', 'VERSION', 'STATE', 'NOTES']

export const settings = command({
  name: 'settings',
  summary: 'lists the instances that follow a path, and what they refuse or override',
  details: 'It covers settings, feature flags and mirrors at, above and below PATH. It prints no values.',
  operands: [OPTIONAL_PATH],
  flags: serverFlags,
  examples: ['vivarium settings /config'],
  exitCodes: { 1: 'an instance refuses a value, is behind, has no access, or does not answer' },
  async run({ operands, workingPath = '/', connect, out, signal }) {
    const [path = workingPath] = operands
    const zk = await connect()
    const since = await zk.sync('/', { signal })
    const { instances, ended, leftOut } = await listConsumers(zk, path, { since, signal })
    const rows = rowsOf(instances)
    if (rows.length === 0) out.notes([`no instance follows ${path}`])
    print(rows, out)
    for (const warning of [...warningsOfEnded(path, ended), ...warningsOfLeftOut(leftOut)]) out.warn(warning)
    return rows.every(({ state }) => state === 'applied') ? 0 : 1
  },
})

function print(rows: readonly ConsumerRow[], out: Output): void {
  const cells = rows.map(({ path, service, instance, release, version, state, notes }) =>
    [path, service, instance, release, version, state, notes.join('; ')].map(cell => cell ?? '-'),
  )
  const [head, ...lines] = aligned([HEADINGS, ...cells])
  for (const [index, row] of rows.entries()) out.result(row, index === 0 ? [head!, lines[0]!] : lines[index])
}

export const waitFlags = {
  wait: { help: 'waits until every instance that follows the path has applied the change' },
  'wait-timeout': { value: 'MS', range: [1, 3_600_000], help: `the limit of --wait (${CONFIRM_MS})` },
} as const

export const NOT_CONFIRMED = 'with --wait: the change is written, but not confirmed'

type WaitCall = Pick<Call<typeof waitFlags>, 'flags' | 'out' | 'signal'> & {
  readonly flags: { readonly check?: boolean }
}

/** Call it before the write, so that a server that cannot confirm the change leaves the tree as it is. */
export async function checkWait({ flags, signal }: WaitCall, zk: Client, path: string): Promise<void> {
  if (flags.wait) await acrossConnections(() => listConsumers(zk, path, { signal }))
  else if (flags['wait-timeout'] !== undefined && !flags.check) refuse('--wait-timeout needs --wait')
}

/**
 * Prints the answers of the instances, and resolves with the exit code.
 * @param printed the warnings of the check
 */
export async function awaitInstances(
  { flags, out, signal }: WaitCall,
  zk: Client,
  change: Change,
  isStillInTree: () => Promise<boolean>,
  printed: readonly string[] = [],
): Promise<number> {
  const timeoutMs = flags['wait-timeout'] ?? CONFIRM_MS
  // The instances that used the change at its check may have stopped since.
  const options = { timeoutMs, signal, isStillInTree, mayBeUnused: flags.check }
  const { instances, problems, warnings, leftOut } = await confirmChange(zk, change, options)
  print(rowsOf(instances), out)
  for (const warning of [...warnings, ...leftOut]) if (!printed.includes(warning)) out.warn(warning)
  for (const message of problems) out.diagnostic({ kind: 'unconfirmed', message }, `not confirmed: ${message}`)
  if (problems.length === 0) return 0
  out.notes(['the change was written, and is not undone'])
  return 1
}
