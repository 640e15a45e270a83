/** A member of `start()` that holds a lock. Each line of its input is a step. */
import { once } from 'node:events'
import { existsSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { start } from 'vivarium'
import { Lock } from 'vivarium/recipes'
import { openStore } from 'vivarium/store'

/** A store that knows nothing of processes, as S3. */
async function adapterOf(url) {
  const store = await openStore(url)
  const methods = ['read', 'write', 'delete'].map(name => [name, store[name].bind(store)])
  return { maxBytes: store.maxBytes, ...Object.fromEntries(methods) }
}

const { ADAPTER } = process.env
const thread = once(process, 'worker')
const zk = await start({ wait: true, sessionTimeoutMs: 40_000, peer: ADAPTER && { store: await adapterOf(ADAPTER) } })
const lease = await new Lock(zk, '/report').acquire()
console.log('holds')
for await (const step of createInterface({ input: process.stdin })) {
  if (step === 'close') await zk.close()
  if (step === 'close' || step === 'exit') process.exit()
  void (await thread)[0].terminate()
  writeSync(1, `computes with a lease: ${!lease.signal.aborted}\n`)
  while (!existsSync('go-on')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
}
