/**
 * The commands that read one znode: get, stat, exists, count, and sync.
 *
 * Each command has a new session, possibly on another server than the previous command. So a read syncs first, and a
 * script reads its own writes.
 */
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import type { Stat } from '../../../client/values/stat.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { formatId } from '../../../model/ids.ts'
import { type Call, command, OPTIONAL_PATH, PATH } from '../../command.ts'
import { aligned } from '../../output.ts'
import { serverFlags } from '../../server-flags.ts'
import { valueFields } from './znode-value.ts'

export const readFlags = {
  stale: { help: "reads the server's replica without a sync with the leader" },
  ...serverFlags,
} as const

/** Connects, and syncs so that the server has every write that completed earlier. */
export async function reader({ connect, flags, signal }: Call<typeof readFlags>): Promise<Client> {
  const zk = await connect()
  // Only a session with --read-only gets this error, and it accepts stale data.
  if (!flags.stale) await except('NOT_READ_ONLY', zk.sync('/', { signal }))
  return zk
}

export async function statOf(zk: Client, path: string, signal: AbortSignal): Promise<Stat> {
  const stat = await zk.exists(path, { signal })
  if (stat === undefined) throw new ZooKeeperError('NO_NODE', `${path} does not exist`, { path })
  return stat
}

export const get = command({
  name: 'get',
  knownAs: ['cat'],
  summary: 'prints the value of a znode',
  details: 'A pipe or a file gets exactly its bytes. A terminal gets text, or Base64 if the value is not UTF-8.',
  operands: [PATH],
  flags: { base64: { help: 'prints the value as Base64' }, ...readFlags },
  examples: ['vivarium get /config/colour', 'vivarium get /logo > logo.png', 'vivarium get /config/colour --json'],
  exitCodes: { 2: 'the znode does not exist' },
  async run(call) {
    const { operands, flags, out, signal } = call
    const path = operands[0]!
    const { value: data, stat } = await (await reader(call)).get(path, { signal })
    const isForReading = out.stdout.isTTY || call.workingPath !== undefined
    if (!out.isJson && !flags.base64 && !isForReading) return out.bytes(data ?? '')
    const { value, encoding } = valueFields(data, flags.base64)
    const label = encoding === 'base64' && !flags.base64 ? 'base64:' : ''
    if (out.isJson) out.result({ path, value, encoding, stat })
    else out.text(label + (value ?? '').replaceAll('\r\n', '\n').replace(/\n$/, ''))
  },
})

export const stat = command({
  name: 'stat',
  summary: 'prints the versions, zxids, times and owner of a znode',
  operands: [PATH],
  flags: readFlags,
  examples: ['vivarium stat /config', 'vivarium stat /config --json | jq .stat.version'],
  exitCodes: { 2: 'the znode does not exist' },
  async run(call) {
    const path = call.operands[0]!
    const stat = await statOf(await reader(call), path, call.signal)
    const shown = { ...stat, ctime: new Date(stat.ctime).toISOString(), mtime: new Date(stat.mtime).toISOString() }
    const rows = Object.entries(shown).map(([name, each]) => [
      name,
      typeof each === 'bigint' ? formatId(each) : `${each}`,
    ])
    call.out.result({ path, stat }, aligned(rows))
  },
})

export const exists = command({
  name: 'exists',
  summary: 'reports by its exit code whether a znode exists',
  operands: [PATH],
  flags: readFlags,
  examples: ['vivarium exists /maintenance && echo closed'],
  exitCodes: { 0: 'it exists', 1: 'it does not exist' },
  async run(call) {
    const path = call.operands[0]!
    const stat = await (await reader(call)).exists(path, { signal: call.signal })
    const exists = stat !== undefined
    call.out.result({ path, exists, stat }, call.workingPath === undefined ? [] : `${exists}`)
    return exists ? 0 : 1
  },
})

export const count = command({
  name: 'count',
  knownAs: ['getAllChildrenNumber'],
  summary: 'prints how many znodes are below a znode',
  operands: [OPTIONAL_PATH],
  flags: readFlags,
  examples: ['vivarium count /jobs'],
  async run(call) {
    const path = call.operands[0]!
    const count = await (await reader(call)).countDescendants(path, { signal: call.signal })
    call.out.result({ path, count }, `${count}`)
  },
})

export const sync = command({
  name: 'sync',
  summary: 'waits until the server has every committed write, and prints its zxid',
  operands: [PATH],
  flags: serverFlags,
  examples: ['vivarium sync / --server zk2:2181'],
  async run({ operands: [path], connect, out, signal }) {
    const zxid = await (await connect()).sync(path, { signal })
    out.result({ path, zxid }, formatId(zxid))
  },
})
