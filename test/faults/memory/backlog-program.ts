/**
 * A member for backlog.test.ts, in a container that always has 36 MiB free. It runs each command of its standard input,
 * and prints by how many MiB its buffers have grown at most, beyond those that it still needs afterwards.
 */
import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'
import { getHeapStatistics } from 'node:v8'
import { durable, start } from '../../../lib/index.ts'
import { SystemMemoryGauge } from '../../../lib/platform/memory-gauge.ts'
import type { StartedClient } from '../../../lib/start/started-client.ts'

const MIB = 2 ** 20
const ITEMS = 2000
SystemMemoryGauge.prototype.resident = () => ({ used: 988 * MIB, limit: 1024 * MIB })

let peak = 0
const buffers = () => getHeapStatistics().external_memory
// A copy may not let a timer run for long, but each of its steps joins or allocates buffers.
for (const name of ['concat', 'alloc'] as const) {
  const original = Buffer[name] as (...given: unknown[]) => Buffer<ArrayBuffer>
  Buffer[name] = (...given: unknown[]) => {
    peak = Math.max(peak, buffers())
    return original(...given)
  }
}

let zk: StartedClient

async function fill(item: () => string): Promise<void> {
  for (let from = 0; from < ITEMS; from += 20)
    await Promise.all(
      Array.from({ length: 20 }, (_, at) => zk.create(`/mails/${randomBytes(4).toString('hex')}${from + at}`, item())),
    )
}

const commands: Record<string, () => Promise<unknown>> = {
  async start() {
    // The last upload may take long on a busy machine.
    zk = await start({ peer: { closeTimeoutMs: 200_000 } })
    await zk.sync('/', { timeout: 200_000 })
  },
  // No later changes that compress well make a new base due.
  async makeBase() {
    await zk.create('/mails')
    for (const name of ['a', 'b', 'c']) await zk.create(`/${name}`, randomBytes(700_000).toString('base64'))
    await zk.close()
  },
  fillWithText: () => fill(() => randomBytes(50).toString('hex').repeat(300)),
  fillWithNoise: () => fill(() => randomBytes(22_500).toString('base64')),
  upload: () => durable(zk, { timeout: 200_000 }),
  async check() {
    const { numChildren } = (await zk.exists('/mails'))!
    if (numChildren !== ITEMS) throw new Error(`the backlog has ${numChildren} items`)
  },
  stop: () => zk.close(),
}

async function keptBytes(): Promise<number> {
  await new SystemMemoryGauge().collect()
  return buffers()
}

for await (const name of createInterface({ input: process.stdin })) {
  const before = await keptBytes()
  peak = 0
  await commands[name]!()
  const most = peak
  console.log(`${name}: ${Math.round((most - Math.max(before, await keptBytes())) / MIB)}`)
}
