/** Fleets of `start()` on a bucket that takes one write a second for each key. They run on real time. */
import { setTimeout as pause } from 'node:timers/promises'
import { expect } from 'chai'
import type * as Vivarium from '../../../lib/index.ts'
import { builtFile } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { type Behaviour, refusal, startBucket } from '../../support/stores/bucket.ts'

/** The least that the manual allows under such a limit, because new instances compete with the renewals. */
const LEASE_MS = 20_000

const servers: Record<string, Behaviour> = {
  '429': { limit: refusal(429, 'TooManyRequests') },
  '429 and Retry-After': { limit: refusal(429, 'TooManyRequests', { 'retry-after': '2' }) },
  '503, and ETags without quotes': { limit: refusal(503, 'SlowDown'), matches: (ifMatch, tag) => ifMatch === tag },
}

async function startInstance(port: number) {
  const { start }: typeof Vivarium = await import(builtFile('lib', 'index.js'))
  const env = {
    VIVARIUM_STORE: 's3://bucket/shop',
    VIVARIUM_STORE_LEASE_MS: `${LEASE_MS}`,
    VIVARIUM_SECRET: 'the secret of this fleet',
    VIVARIUM_ADDRESS: '127.0.0.1',
    VIVARIUM_PEER_PORT: `${port}`,
    VIVARIUM_LOG_LEVEL: 'error',
  }
  return start({ env, wait: true })
}

describe('three instances on a bucket with a rate limit', () => {
  for (const [name, behaviour] of Object.entries(servers))
    it(`start together, renew the lease, and keep every write over a stop: ${name}`, async () => {
      using _ = await startBucket(behaviour)
      const [nextPort, ...ports] = await freePorts(4)
      const began = performance.now()
      const fleet = await Promise.all(ports.map(startInstance))
      const started = performance.now()
      let writes = 0
      await fleet[0]!.create('/writes', writes)
      for (; performance.now() < started + 1.2 * LEASE_MS; await pause(100)) {
        await fleet[writes % fleet.length]!.set('/writes', ++writes)
        for (const { ok, causes } of fleet.map(zk => zk.health())) expect(ok, JSON.stringify(causes)).to.equal(true)
      }
      const stopping = performance.now()
      await Promise.all(fleet.map(zk => zk.close()))
      console.log(
        `      start: ${Math.round(started - began)} ms, stop: ${Math.round(performance.now() - stopping)} ms`,
      )
      await using next = await startInstance(nextPort!)
      expect((await next.get('/writes')).value).to.equal(writes)
    })
})
