/**
 * How long `settings.change` takes on virtual time, at a round trip of 2 ms and with a disk that takes no time.
 * `node benchmarks/questions/client/settings-change.ts [CHECKOUT…]` compares the sources of other checkouts.
 */
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const CHANGES = 20
const defaults = { retries: 0 }

for (const checkout of [resolve(import.meta.dirname, '../../..'), ...process.argv.slice(2)]) {
  const load = (file: string) => import(pathToFileURL(resolve(checkout, file)).href)
  const { settings }: typeof import('../../../lib/index.ts') = await load('lib/index.ts')
  const { openEnsemble }: typeof import('../../../lib/testing/index.ts') = await load('lib/testing/index.ts')
  await using ensemble = await openEnsemble(3, { seed: 1, networkMs: 1, diskMs: 0 })
  const all = await Promise.all([1, 2, 3].map(async id => settings(await ensemble.client(id), '/config', { defaults })))
  await ensemble.run(all[0]!.change({ retries: -1 }))
  for (const [role, id] of Object.entries({ leader: ensemble.leader()!, follower: (ensemble.leader()! % 3) + 1 })) {
    const began = ensemble.clock.now()
    for (let retries = 0; retries < CHANGES; retries++) await ensemble.run(all[id - 1]!.change({ retries }))
    console.log(`${checkout}, at a ${role}: ${((ensemble.clock.now() - began) / CHANGES).toFixed(1)} ms`)
  }
}
