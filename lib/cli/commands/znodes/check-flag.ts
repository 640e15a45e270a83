/** The flags `--check` and `--force`: the instances check a change before a command writes it. */
import type { CheckedChange, ProposedZnode } from '../../../client/calls/change-check.ts'
import type { Client } from '../../../client/client.ts'
import type { Verdict } from '../../../model/messages/consumers.ts'
import { CHECK_MS, CONFIRM_MS } from '../../../model/timing.ts'
import type { Call } from '../../command.ts'

export const checkFlags = {
  check: { help: 'asks the instances that follow the path, and writes only if all accept the change' },
  force: { help: 'writes although an instance cannot answer the check, none uses the change, or it drops defaults' },
  'wait-timeout': {
    value: 'MS',
    range: [1, 3_600_000],
    help: `the limit of the check (${CHECK_MS}) and of the wait (${CONFIRM_MS})`,
  },
} as const

/** Of `settings set` and `unset`, which always check. */
export const keyFlags = {
  'dry-run': { help: 'only asks the instances, and writes nothing' },
  force: {
    help: 'writes although an instance cannot answer, none uses the key, or the value is empty or mistyped',
  },
  revision: { value: 'TEXT', help: 'only if these keys have not changed since this revision of settings get' },
  'wait-timeout': checkFlags['wait-timeout'],
} as const

export const replaceFlag = {
  replace: { help: 'each object replaces the present one, and does not merge into it' },
} as const

export type CheckCall = Pick<Call<typeof checkFlags>, 'flags' | 'out' | 'signal' | 'connection'>

/** @param replaced as for `checkChange`. With `--check --force`, a whole value replaces all sections. */
export async function askInstances(
  { flags, signal, connection }: CheckCall,
  zk: Client,
  path: string,
  znodes: readonly ProposedZnode[],
  replaced: readonly string[] = flags.check && flags.force ? [''] : [],
): Promise<CheckedChange> {
  const { checkChange } = await import('../../../client/calls/change-check.ts')
  const options = { timeoutMs: flags['wait-timeout'] ?? CHECK_MS, signal, replaced }
  const ask = (at: Client) => checkChange(at, path, znodes, options)
  const first = await ask(zk)
  if (!first.cannotAsk) return first
  // During a rollout another member may be able to ask. Without its answer, --force would write a refused value.
  const { sessionAtEachServer } = await import('../../each-server.ts')
  for await (const other of sessionAtEachServer(await connection(), signal)) {
    const checked = await ask(other)
    if (!checked.cannotAsk) return checked
  }
  return first
}

/** `--force` never overrides a refusal. */
export function passes({ flags }: CheckCall, { refusals, unanswered, unused }: Verdict): boolean {
  return refusals.length === 0 && (flags.force === true || unanswered.length + unused.length === 0)
}

export function printVerdict(call: CheckCall, verdict: Verdict & Pick<CheckedChange, 'hasDrops'>): void {
  const { out, flags } = call
  const { refusals, unanswered, unused, warnings } = verdict
  for (const warning of warnings) out.warn(warning)
  for (const message of refusals) out.diagnostic({ kind: 'refused', message }, `refused: ${message}`)
  for (const message of unanswered) out.diagnostic({ kind: 'unchecked', message }, `not checked: ${message}`)
  for (const message of unused) out.diagnostic({ kind: 'unchecked', message }, `not accepted: ${message}`)
  if (verdict.hasDrops)
    out.notes([
      `give those keys too, or ${flags.check ? 'drop them with --force' : "the section with --replace 'KEY={…}'"}`,
    ])
  if (!passes(call, verdict))
    out.notes([`nothing was written${refusals.length > 0 ? '' : '; --force writes it anyway'}`])
}
