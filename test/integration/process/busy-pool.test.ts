/**
 * An application that keeps all threads of libuv's pool busy.
 * - Commits are slow, because LevelDB's syncs wait for a thread.
 * - Nothing else is affected: heartbeats, leases and elections do not use the pool.
 */
import { pbkdf2 } from 'node:crypto'
import { join } from 'node:path'
import { expect } from 'chai'
import { loggerWith } from '../../support/peers/loggers.ts'
import { levelStorage } from '../../support/peers/storages.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { TestEnsemble } from '../../support/test-ensemble.ts'

const CALLS = 8
/** About 0.2 s of one core. */
const ITERATIONS = 500_000

describe('an application with eight pbkdf2 calls in flight', () => {
  it('slows commits down, and says why; no leadership is lost, no session expires', async function () {
    this.timeout(120_000)
    const directory = testFolder()
    const ensemble = await TestEnsemble.make('memory', 3)
    const said: string[] = []
    const note = (message: string): unknown => said.push(message)
    const logger = loggerWith({ info: note, warn: note, error: note })
    let busy = true
    let hashing: Promise<unknown> = Promise.resolve()
    try {
      await Promise.all(
        [1, 2, 3].map(id =>
          ensemble.open(id, { storage: levelStorage(join(directory, String(id)), id), tickMs: 500, logger }),
        ),
      )
      await ensemble.serving()
      const { leader } = ensemble
      const { epoch } = ensemble.peers.get(leader)!.status
      const clients = await Promise.all([1, 2, 3].map(id => ensemble.client(id, 2000)))
      await clients[0]!.create('/count', '0')
      await clients[1]!.create('/here', undefined, { ephemeral: true })
      const expired: string[] = []
      for (const client of clients) {
        client.state$.subscribe(state => {
          if (state !== 'connected') expired.push(state)
        })
      }
      said.length = 0

      hashing = Promise.all(
        Array.from({ length: CALLS }, async () => {
          while (busy) {
            await new Promise<void>((resolve, reject) =>
              pbkdf2('a', 'b', ITERATIONS, 32, 'sha256', error => (error === null ? resolve() : reject(error))),
            )
          }
        }),
      )
      const peer = ensemble.peers.get(leader)!
      const giveUpAt = steadyClock.now() + 90_000
      const until = steadyClock.now() + 5000
      let writes = 0
      // A commit in flight can be reported earlier, but the times and the log have only finished ones at once.
      const hasSlowCommits = () => peer.health().reasons.some(reason => reason.includes('commits are slow (up to'))
      // Longer than a session timeout, and longer than a leader waits for its followers.
      while (steadyClock.now() < until || !hasSlowCommits()) {
        await clients[writes % 3]!.set('/count', String(++writes))
        if (steadyClock.now() > giveUpAt) throw new Error(`no trouble seen: ${JSON.stringify(peer.status.commits)}`)
      }
      expect(peer.health().ok).to.equal(true)
      expect(peer.health().reasons.join()).to.match(/commits are slow .* libuv's pool.*UV_THREADPOOL_SIZE/)
      const { poolWaitMs, syncMs } = peer.status.commits
      expect(poolWaitMs).to.be.above(syncMs)
      expect(said.some(message => message.includes('UV_THREADPOOL_SIZE'))).to.equal(true)
      expect(said.filter(message => message.includes('election'))).to.deep.equal([])
      expect([...ensemble.peers.values()].map(({ status }) => [status.leader, status.epoch])).to.deep.equal(
        [1, 2, 3].map(() => [leader, epoch]),
      )
      expect(expired).to.deep.equal([])
      await clients[2]!.sync()
      expect(await clients[2]!.exists('/here')).to.not.equal(undefined)
      expect((await clients[2]!.get('/count')).value).to.equal(String(writes))
      busy = false
      await hashing
      await Promise.all(clients.map(client => client.close()))
    } finally {
      busy = false
      await hashing
      await ensemble.end()
    }
  })
})
