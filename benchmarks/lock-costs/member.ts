/** One member of main.ts. Its argument is the built checkout whose library it runs. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Library from '../../lib/index.ts'
import type * as Recipes from '../../lib/recipes/index.ts'
import { bothThreads, type Costs, countCosts, profile } from './threads.ts'

export type Row = keyof typeof rows
export type Order =
  | { readonly kind: 'run'; readonly row: Row; readonly count: number }
  | { readonly kind: 'begin'; readonly profile: 'cpu' | 'heap' | undefined; readonly file: string }
  | { readonly kind: 'end' }

const load = (entry: string) => import(pathToFileURL(join(process.argv[2]!, 'dist/lib', entry)).href)
const { start }: typeof Library = await load('index.js')
const { Lock }: typeof Recipes = await load('recipes/index.js')
const zk = await start({ wait: true })
const threads = await bothThreads()
const lock = (path: string) => new Lock(zk, path).run(() => undefined)
const newName = () => `/locks/${process.pid}-${++names}`
let names = 0
let ends: (() => Promise<Costs>)[] = []

const rows = {
  contended: { inFlight: 1, call: () => lock('/shared') },
  'new-names': { inFlight: 16, call: () => lock(newName()) },
  // These locks share no write, and pay for both signals.
  'one-by-one': {
    inFlight: 1,
    call: () => new Lock(zk, newName()).run(({ signal }) => signal.aborted, { timeout: 60_000 }),
  },
}

async function run(row: Row, count: number): Promise<void> {
  const { inFlight, call } = rows[row]
  let left = count
  const caller = async (): Promise<void> => {
    while (left-- > 0) await call()
  }
  await Promise.all(Array.from({ length: inFlight }, caller))
}

async function begin(kind: 'cpu' | 'heap' | undefined, file: string): Promise<void> {
  const beginning = threads.map(async (thread, at) => {
    const endProfile = kind && (await profile(thread, kind))
    const endCount = await countCosts(thread)
    return async () => {
      const costs = await endCount()
      const name = `${file}-${at === 0 ? 'application' : 'peer'}-${process.pid}.${kind}profile`
      if (endProfile) writeFileSync(name, JSON.stringify(await endProfile()))
      return costs
    }
  })
  ends = await Promise.all(beginning)
}

process.on('disconnect', () => process.exit())
process.on('message', async (order: Order) => {
  if (order.kind === 'run') await run(order.row, order.count)
  if (order.kind === 'begin') await begin(order.profile, order.file)
  process.send!(order.kind === 'end' ? await Promise.all(ends.map(end => end())) : [])
})
process.send!([])
