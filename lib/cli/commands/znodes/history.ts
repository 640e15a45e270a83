/** `vivarium history` and `vivarium undo`: the changes of a subtree as differences, and the way back from one. */

import { changedFields, settingIn } from '../../../client/calls/confirmation.ts'
import {
  type PastData,
  UNDO,
  type UndoOptions,
  type ZnodeChange,
  type ZnodeDiff,
} from '../../../client/calls/history.ts'
import { HISTORY_LIMIT_MAX } from '../../../client/channel/znode-history.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { formatId } from '../../../model/ids.ts'
import { difference } from '../../../monitoring/admin/page/line-difference.ts'
import { command, OPTIONAL_PATH, PATH, refuse } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'
import { awaitInstances, checkWait, NOT_CONFIRMED, waitFlags } from '../settings/settings.ts'
import { reader, readFlags } from './read.ts'
import { valueFields } from './znode-value.ts'

type State = PastData<Uint8Array> | undefined

const LIMIT = 20
const INDENTS_MAX = 20
const GAP = '    …'
const MARKS = { same: ' ', removed: '-', added: '+' } as const
/** A line of JSON without a value. Other unchanged lines are left out, since they may have secrets. */
const STRUCTURE = /^ *(("[^"]*": )?[{[]|[}\]])$/
const JSON_TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|\s+/g

export const history = command({
  name: 'history',
  knownAs: ['log'],
  summary: 'prints the changes of a subtree as differences, the latest first',
  details:
    'The members keep them for the paths in VIVARIUM_HISTORY_PATHS. The output has changed values, which may be secrets.',
  operands: [OPTIONAL_PATH],
  flags: {
    limit: { value: 'N', range: [1, HISTORY_LIMIT_MAX], help: `prints at most this many changes (${LIMIT})` },
    ...readFlags,
  },
  examples: ['vivarium history /config', 'vivarium history /config/gateway --limit 1 --json'],
  async run(call) {
    const { operands, flags, signal, out } = call
    const options = { limit: flags.limit ?? LIMIT, recursive: true, signal }
    const fields = (state: State) => (state ? { ...valueFields(state.value), stat: state.stat } : null)
    for (const change of await (await reader(call)).history(operands[0] ?? '/', options))
      out.result(
        { ...change, before: fields(change.before), after: fields(change.after) },
        out.isJson ? [] : linesOf(change),
      )
  },
})

export const undo = command({
  name: 'undo',
  knownAs: ['revert', 'rollback'],
  writes: true,
  summary: 'takes back one change of a subtree',
  details: `ZXID names the change, as vivarium history prints it. The default is the last one.
All that this transaction did at PATH and below is taken back at once. A deleted znode returns with its ACL.
The last change of a recursive delete stands for all of it.
If one of these znodes has changed again, nothing is written.`,
  operands: [PATH, { name: 'ZXID', optional: true }],
  flags: {
    force: { help: 'also overwrites later changes of these znodes' },
    'dry-run': { help: 'prints what would change, and changes nothing' },
    ...waitFlags,
    ...serverFlags,
  },
  examples: ['vivarium undo /config/gateway', 'vivarium undo /config 0x100000007 --dry-run'],
  exitCodes: { 1: NOT_CONFIRMED },
  hints: {
    BAD_VERSION: 'See vivarium history. Undo the later change first, or overwrite it with --force.',
    NOT_EMPTY: 'Its children were created later. Undo or delete them first.',
  },
  async run(call) {
    const {
      operands: [path, word],
      flags: { force = false, 'dry-run': dryRun = false, wait },
      signal,
      out,
    } = call
    if (word !== undefined && (!/^(0x[\da-f]{1,16}|\d{1,19})$/i.test(word) || BigInt(word) === 0n))
      refuse(`ZXID must be like 0x100000007, not ${word}`)
    if (wait && dryRun) refuse('--wait and --dry-run exclude each other')
    const zk = await reader(call)
    await checkWait(call, zk, path!)
    const now = () => zk.sync('/', { signal })
    const start = wait ? await now() : undefined
    const zxid = word ? BigInt(word) : (await zk.history(path!, { limit: 1, recursive: true, signal }))[0]?.zxid
    if (zxid === undefined) throw new ZooKeeperError('NO_NODE', `the history has no change of ${path}`, { path })
    const options: UndoOptions = { signal, [UNDO]: { force, dryRun, note: line => out.notes([line]) } }
    const paths = await zk.restoreAt(path!, zxid, options)
    const lines = paths.map(each => `${each} ${dryRun ? 'would be' : 'is'} as before ${formatId(zxid)}`)
    out.result({ zxid, paths }, lines.length > 0 ? lines : `${path} is already as before ${formatId(zxid)}`)
    if (start === undefined) return 0
    const writtenUntil = async (end: bigint) =>
      (await zk.diff(start, end, path!, { signal })).filter(each => paths.includes(each.path))
    const end = await now()
    const written = await writtenUntil(end)
    const znodes = written
      .filter(({ after }) => after?.value?.length)
      .map(({ path, before, after }) => ({
        path,
        fields: changedFields(settingIn(before?.value), settingIn(after?.value)),
      }))
    const change = { path: paths.length === 1 ? paths[0]! : path!, isRecursive: true, zxid: end, znodes }
    return awaitInstances(call, zk, change, async () => {
      const later = await zk.diff(end, await now(), path!, { signal })
      return written.every(isOneWrite) && !later.some(each => paths.includes(each.path))
    })
  },
})

function isOneWrite({ before, after }: ZnodeDiff<unknown>): boolean {
  return after === undefined || after.stat.version <= (before?.stat.version ?? -1) + 1
}

function linesOf({ zxid, time, kind, path, author, session, before, after }: ZnodeChange<Uint8Array>): string[] {
  const by = author ?? (session === 0n ? 'the leader' : `session ${formatId(session)}`)
  const title = `${formatId(zxid)}  ${new Date(time).toISOString()}  ${kind} ${path}  by ${by}`
  const [old, next] = [textOf(before), textOf(after)]
  const lines = old === next ? [] : difference(old, next)
  const shown = lines.map(({ kind, text }) =>
    kind === 'gap' || (kind === 'same' && !STRUCTURE.test(text)) ? GAP : `  ${MARKS[kind]} ${text}`,
  )
  return [title, ...shown.filter((line, index) => line !== GAP || shown[index - 1] !== GAP)]
}

/** A byte order mark gets a line of its own, so that the text after it is compared as any other. */
function textOf(state: State): string {
  const { value, encoding } = valueFields(state?.value)
  if (value === null) return ''
  if (encoding === 'base64') return `base64:${value}`
  return value.startsWith('\uFEFF') ? `(byte order mark)\n${laidOut(value.slice(1))}` : laidOut(value)
}

/** JSON gets a line for each field, with all digits of its numbers. A comma would make a neighbour look changed. */
function laidOut(value: string): string {
  try {
    JSON.parse(value)
  } catch {
    return value
  }
  let depth = 0
  const newLine = (step: number): string => {
    depth += step
    return `\n${'  '.repeat(Math.min(depth, INDENTS_MAX))}`
  }
  return value.replace(JSON_TOKENS, token => {
    if (token === '{' || token === '[') return token + newLine(1)
    if (token === '}' || token === ']') return newLine(-1) + token
    if (token === ',') return newLine(0)
    return token === ':' ? ': ' : token.trim()
  })
}
