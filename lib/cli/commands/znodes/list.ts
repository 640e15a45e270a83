/**
 * The commands that list znodes: ls and tree. A listing is not a snapshot: a znode deleted meanwhile is omitted.
 * A znode without read permission is reported, and the listing continues.
 */
import type { Data } from '../../../client/api/reads.ts'
import { hasCode } from '../../../model/errors.ts'
import { joinPath, nameOf } from '../../../model/tree/path.ts'
import { type Call, command, OPTIONAL_PATH } from '../../command.ts'
import { exitCodeOf } from '../../exit-codes.ts'
import { report } from '../../run.ts'
import { reader, readFlags } from './read.ts'
import { valueFields, withValue } from './znode-value.ts'

/** How many siblings are read in one round trip. */
const READS_AT_ONCE = 64

const exitCodes = { 2: 'the znode does not exist', 77: 'some znodes may not be read' }

export const ls = command({
  name: 'ls',
  knownAs: ['list', 'children'],
  summary: 'prints the names of the children of a znode, sorted',
  operands: [OPTIONAL_PATH],
  flags: { recursive: { short: 'r', help: 'prints the path of every znode below it' }, ...readFlags },
  examples: ['vivarium ls /jobs', 'vivarium ls /jobs --recursive'],
  exitCodes,
  async run(call) {
    const { operands, out, signal } = call
    const root = operands[0]!
    if (call.flags.recursive) return walk(call, {}, ({ path }) => path === root || out.names({ path }, path))
    const children = await (await reader(call)).getChildren(root, { signal })
    out.names({ path: root, children }, children)
    return 0
  },
})

export const tree = command({
  name: 'tree',
  summary: 'draws a subtree',
  operands: [OPTIONAL_PATH],
  flags: {
    values: { help: 'prints values too, which may be secrets' },
    depth: { value: 'N', range: [0, 1_000_000], help: 'goes down this many levels (all)' },
    ...readFlags,
  },
  examples: ['vivarium tree --depth 2', 'vivarium tree /config --values'],
  exitCodes,
  run: call =>
    walk(call, call.flags, ({ path, data }, branch) => {
      const record = { path, ...(data && { ...valueFields(data.value), stat: data.stat }) }
      call.out.result(record, withValue(branch === '' ? path : branch + nameOf(path), data?.value))
    }),
})

interface Found {
  readonly path: string
  readonly children: readonly string[]
  readonly data?: Data<Uint8Array> | undefined
}

/** Visits znodes in pre-order, each with its tree-drawing prefix. Resolves with the exit code. */
async function walk(
  call: Call<typeof readFlags>,
  { values = false, depth = Number.POSITIVE_INFINITY },
  visit: (found: Found, branch: string) => void,
): Promise<number> {
  const { out, signal } = call
  const zk = await reader(call)
  let exitCode = 0
  const read = async (path: string): Promise<Found> => {
    const reads = [zk.getChildren(path, { signal }), values ? zk.get(path, { signal }) : undefined] as const
    const [children, data] = await Promise.all(reads)
    return { path, children, data }
  }
  const readBelow = (path: string): Promise<Found | undefined> =>
    read(path).catch(error => {
      if (hasCode(error, 'NO_NODE')) return undefined
      if (!hasCode(error, 'NO_AUTH')) throw error
      report(error, out)
      exitCode = exitCodeOf(error)
      return { path, children: [] }
    })
  const descend = async ({ path, children }: Found, indent: string, level: number): Promise<void> => {
    for (let first = 0; level < depth && first < children.length; first += READS_AT_ONCE) {
      await out.drained()
      const some = children.slice(first, first + READS_AT_ONCE).map(name => readBelow(joinPath(path, name)))
      for (const child of await Promise.all(some)) {
        if (child === undefined) continue
        const isLast = nameOf(child.path) === children.at(-1)
        visit(child, indent + (isLast ? '└── ' : '├── '))
        await descend(child, indent + (isLast ? '    ' : '│   '), level + 1)
      }
    }
  }
  const top = await read(call.operands[0]!)
  visit(top, '')
  await descend(top, '', 0)
  return exitCode
}
