/** The commands that write one znode: create, set and delete. The value is read before the session opens. */

import { once } from 'node:events'
import { settingIn } from '../../../client/calls/confirmation.ts'
import { acrossConnections } from '../../../client/calls/consumer-list.ts'
import { type CreateStepOptions, op } from '../../../client/calls/transaction.ts'
import type { Client } from '../../../client/client.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { except } from '../../../client/session/reply-error.ts'
import { ValueChange, type WholeValue } from '../../../client/settings/change/value-change.ts'
import { editedValue } from '../../../client/settings/edited-value.ts'
import { jsonReading } from '../../../client/settings/readings.ts'
import { isPlainObject } from '../../../client/values/frozen.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { TIMER_MS_MAX } from '../../../model/timing.ts'
import { parentOf } from '../../../model/tree/path.ts'
import { command, type FlagValues, PATH, refuse } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'
import { awaitInstances, checkWait, NOT_CONFIRMED, waitFlags } from '../settings/settings.ts'
import { parseAcl } from './acl-text.ts'
import { askInstances, type CheckCall, checkFlags, passes, printVerdict } from './check-flag.ts'
import { emptyFlag, givenValue, VALUE, valueFlags } from './znode-value.ts'

export const versionFlag = {
  version: { short: 'v', value: 'N', range: [-(2 ** 31), 2 ** 31 - 1], help: 'only if it has this version' },
} as const

export const kindFlags = {
  sequential: { help: "adds the parent's next number to the path" },
  ephemeral: { short: 'e', help: 'lives as long as the session: the command stays until SIGINT or SIGTERM' },
  container: { help: 'is deleted some time after its last child' },
  ttl: {
    value: 'MS',
    range: [1, 2 ** 40 - 1],
    help: 'is deleted when it has no children and was not set for this time',
  },
  acl: { value: 'ACL', help: 'as for the command acl (world:anyone:cdrwa)' },
} as const

export function kindOf({
  sequential,
  ephemeral,
  container,
  ttl,
  acl,
}: FlagValues<typeof kindFlags>): CreateStepOptions {
  return { sequential, ephemeral, container, ttl, acl: acl === undefined ? undefined : parseAcl(acl) }
}

export const create = command({
  name: 'create',
  writes: true,
  knownAs: ['mkdir', 'touch'],
  summary: 'creates a znode, and prints its path',
  details: 'The VALUE - is standard input, except after --. Without VALUE the znode has no data.',
  operands: [PATH, VALUE],
  flags: {
    ...valueFlags,
    parents: { short: 'p', help: 'creates missing ancestors' },
    'if-missing': { help: 'accepts an existing znode, and leaves it as it is' },
    ...kindFlags,
    ...serverFlags,
  },
  examples: [
    'vivarium create /config/colour blue --parents',
    'vivarium create /jobs/job- - --sequential < job.json',
    'vivarium create /members/web-1 10.0.0.7 --ephemeral &',
  ],
  exitCodes: { 2: 'the parent does not exist', 3: 'the znode exists already' },
  hints: { NO_NODE: '--parents creates missing ancestors', NODE_EXISTS: '--if-missing accepts that; set changes it' },
  async run(call) {
    const { operands, flags, out, signal } = call
    const options = { ...kindOf(flags), parents: flags.parents, ifMissing: flags['if-missing'], signal }
    const value = await givenValue(call, operands[1])
    const zk = await call.connect()
    const path = await zk.create(operands[0]!, value, options)
    out.names({ path }, path)
    if (!flags.ephemeral || call.workingPath !== undefined) return
    out.diagnostic({ kind: 'holding', path }, `${path} exists until this command ends`)
    await keepSession(zk, signal)
  },
})

/** Resolves when the signal aborts. Rejects if the session ends first. */
async function keepSession(zk: Client, signal: AbortSignal): Promise<void> {
  const session = await internalsOf(zk).nextSession({ signal })
  await Promise.race([once(signal, 'abort'), new Promise((_, reject) => session.onEnd(reject))])
}

export const set = command({
  name: 'set',
  writes: true,
  knownAs: ['put'],
  summary: 'sets the value of a znode',
  details: 'Without VALUE, or with -, it reads standard input. After --, a dash is the value itself.',
  operands: [PATH, VALUE],
  flags: {
    ...valueFlags,
    ...versionFlag,
    ...emptyFlag,
    upsert: { help: 'creates a missing znode' },
    parents: { short: 'p', help: 'with --upsert, also creates missing ancestors' },
    ...waitFlags,
    ...checkFlags,
    ...serverFlags,
  },
  examples: [
    'vivarium set /config/colour red --version 3',
    'vivarium set /logo --upsert < logo.png',
    'vivarium set /config/retries 3 --check --wait',
  ],
  exitCodes: {
    1: `with --check: the check has failed; ${NOT_CONFIRMED}`,
    2: 'the znode does not exist',
    4: 'it has another version',
  },
  hints: { NO_NODE: '--upsert creates a missing znode, and with --parents its ancestors too' },
  async run(call) {
    const { operands, flags, out, signal } = call
    const [path, word] = operands
    if (flags.force && !flags.check) refuse('--force needs --check')
    if (flags.parents && !flags.upsert) refuse('--parents needs --upsert')
    if (flags.upsert && flags.version !== undefined) refuse('--upsert and --version exclude each other')
    const given = await givenValue(call, word)
    const input = given ?? (await givenValue(call, '-', { flags, isLastLiteral: false }))
    // An unset variable, or a failed program before the pipe, must not empty the znode.
    if (given === undefined && input?.length === 0 && !flags['allow-empty'])
      refuse('VALUE is missing, and standard input is empty. --allow-empty stores an empty value')
    const zk = await call.connect()
    await checkWait(call, zk, path!)
    const value = await acrossConnections(() => editedValue(zk, path!, input!, signal))
    const isEmpty = value.length === 0
    const read = () => except(['NO_NODE', 'NO_AUTH'], zk.get(path!, { signal }))
    const before = isEmpty ? await acrossConnections(read) : undefined
    if (isEmpty && !flags['allow-empty']) refuseLoss(path!, before?.value, word === '')
    if (isEmpty && (flags.wait || flags.check) && isPlainObject(settingIn(before?.value)))
      refuse(`an empty value puts the settings of ${path} back to their defaults. If you want that, write '{}'`)
    const options = { version: flags.version, upsert: flags.upsert, parents: flags.parents, signal }
    const write = () => zk.set(path!, value, options)
    if (!flags.check && !flags.wait) {
      out.result({ path, stat: await write() })
      return 0
    }
    const change = flags.check
      ? await setChecked(call, zk, path!, value, options)
      : await writeUnchecked(zk, { path: path!, data: value, write, signal })
    if (!change.isWritten) return 1
    const { written, isStillInTree } = change.toConfirm()
    out.result({ path, stat: await change.writtenStat() })
    return flags.wait ? awaitInstances(call, zk, written, isStillInTree) : 0
  },
})

/** @param isArgument the value is `''`, which an unset variable gives too. Otherwise a file or a pipe was empty. */
function refuseLoss(path: string, before: Uint8Array | undefined, isArgument: boolean): void {
  if (isPlainObject(settingIn(before)))
    refuse(`an empty value puts the settings of ${path} back to their defaults. Write '{}', or add --allow-empty`)
  if (before?.length && !isArgument) refuse(`the input is empty, so ${path} stays as it is. --allow-empty stores that`)
}

async function writeUnchecked(zk: Client, value: WholeValue): Promise<ValueChange> {
  const change = new ValueChange(zk, value)
  await change.save()
  return change
}

async function setChecked(
  call: CheckCall & { readonly flags: FlagValues<typeof valueFlags> },
  zk: Client,
  path: string,
  data: Uint8Array,
  { version = -1, upsert, parents }: NonNullable<Parameters<Client['set']>[2]>,
): Promise<ValueChange> {
  const { signal } = call
  const create = async (): Promise<Stat> => {
    if (parents && !(await zk.exists(parentOf(path), { signal })))
      await zk.create(parentOf(path), undefined, { parents: true, ifMissing: true, signal })
    const [created] = await zk.multi([op.create(path, data)], { signal })
    return created.stat
  }
  const seen = version === -1 ? undefined : { version }
  const change = new ValueChange(zk, { path, data, seen, create: upsert ? create : undefined, signal })
  await change.save(async znode => {
    const verdict = await askInstances(call, zk, path, [znode])
    printVerdict(call, verdict)
    if (verdict.refusals.length > 0) call.out.notes(formatAdvice(data, change.draft.before, call.flags.file))
    return passes(call, verdict)
  })
  return change
}

/** `set` stores bytes as they are, so the instances refuse a file that `sync` would convert. */
function formatAdvice(data: Uint8Array, before: Uint8Array | undefined, file = ''): string[] {
  const start = Buffer.from(data.subarray(0, 4)).toString('hex')
  if (/^(?:fffe|feff|[^0].00..00|00[^0].00)/.test(start))
    return ['the value is UTF-16, and set does not convert it. Save it as UTF-8']
  const needsJson = /\.(?:ya?ml|toml|env|json)$/i.test(file) || isPlainObject(settingIn(before))
  if (!needsJson || jsonReading(new TextDecoder().decode(data)) !== undefined) return []
  return ['the value is not JSON, and set does not convert it. For YAML, TOML and .env files, use sync --check']
}

export const remove = command({
  name: 'delete',
  writes: true,
  knownAs: ['rm', 'rmr', 'del', 'deleteall', 'remove'],
  summary: 'deletes a znode',
  operands: [PATH],
  flags: {
    recursive: { short: 'r', help: 'deletes everything below it first, not atomically' },
    'if-exists': { help: 'accepts a missing znode' },
    ...versionFlag,
    ...waitFlags,
    ...serverFlags,
  },
  examples: ['vivarium delete /config/colour --version 4', 'vivarium delete /jobs --recursive --if-exists'],
  exitCodes: { 1: NOT_CONFIRMED, 2: 'the znode does not exist', 4: 'it has another version', 5: 'it has children' },
  hints: { NOT_EMPTY: '--recursive deletes its children too', NO_NODE: '--if-exists accepts that' },
  async run(call) {
    const { operands, flags, out, signal } = call
    const { recursive, version, 'if-exists': ifExists } = flags
    const path = operands[0]!
    // --timeout is for an unresponsive server. A large subtree takes longer, and a lost session still ends the call.
    const timeout = recursive ? TIMER_MS_MAX : undefined
    const zk = await call.connect()
    await checkWait(call, zk, path)
    const write = async () => void (await zk.delete(path, { recursive, version, ifExists, signal, timeout }))
    const change = await (flags.wait ? writeUnchecked(zk, { path, data: null, write, signal }) : write())
    out.result({ path })
    if (change === undefined) return 0
    const { written, isStillInTree } = change.toConfirm()
    return awaitInstances(call, zk, written, isStillInTree)
  },
})
