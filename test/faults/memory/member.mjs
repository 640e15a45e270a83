// A member for small-heap.test.ts. It runs each command of its standard input, and prints the result.
import { createInterface } from 'node:readline'
import { durable, op, start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const zk = await start()
const thousand = (from, step) => zk.multi(Array.from({ length: 1000 }, (_, at) => step(`/seen/${from + at}`)))
const anyone = { scheme: 'world', id: 'anyone', perms: 31 }

async function add(step) {
  await zk.create('/seen')
  for (let from = 0; from < 250_000; from += 1000) await thousand(from, step)
}

const commands = {
  addSmall: () => add(path => op.create(path, 'x'.repeat(98))),
  // An ACL is on the heap.
  addAcls: () =>
    add(path => op.create(path, 1, { acl: [anyone, { scheme: 'digest', id: `${path}:`.padEnd(200, 'x'), perms: 1 }] })),
  async deleteSome() {
    for (let from = 0; from < 30_000; from += 1000) await thousand(from, path => op.delete(path))
  },
  async overwrite() {
    for (let count = 0; count < 3000; count++) await zk.set('/value', 'x'.repeat(32_768), { upsert: true })
  },
  keptMiB() {
    globalThis.gc()
    const { heapUsed, external } = process.memoryUsage()
    return (heapUsed + external) / 2 ** 20
  },
  addOne: async () => void (await zk.create('/one-', 1, { sequential: true })),
  lock: () => new Lock(zk, '/locks/one').run(() => undefined),
  durable: () => durable(zk),
  count: async () => (await zk.exists('/seen', { fresh: true, timeout: 120_000 }))?.numChildren,
}

for await (const name of createInterface({ input: process.stdin })) {
  const result = await Promise.resolve(commands[name]()).catch(({ code }) => code)
  console.log(`${name}: ${result ?? 'done'}`)
}
