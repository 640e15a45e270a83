/** All instances exit while each of them writes without a pause, and no disk returns. */
import type { Client } from '../../../../../lib/client/client.ts'
import { op } from '../../../../../lib/index.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'

const historyKept = { paths: ['/config'] }
/** The exits of a round lie within this time. The longest leaves time for an election between two of them. */
const SPREADS_MS = [0, 5, 200]
const ROUNDS = SPREADS_MS.length

/** What the instances have got an answer for. */
class Answered {
  readonly paths: string[] = []
  /** The last version of `/config`. */
  version = -1
  #names = 0
  #onAnswer: (() => void) | undefined

  /** Repeats each kind of write until the instance has exited. */
  writeAt(fleet: StoredFleet, instance: Instance): void {
    const zk = instance.zk! as Client<unknown>
    const repeat = async (pauseMs: number, write: (path: string) => Promise<unknown>): Promise<void> => {
      while (instance.isWanted) {
        const path = `/amid-${++this.#names}`
        await write(path).then(() => {
          this.paths.push(path)
          if (!instance.leads) this.#onAnswer?.()
        }, String)
        await fleet.pass(fleet.random.waiting(pauseMs))
      }
    }
    for (const pauseMs of [1, 5]) void repeat(pauseMs, path => zk.create(path))
    void repeat(200, async path => {
      await zk.multi([op.create(path), op.set('/config', path)])
      this.version = Math.max(this.version, (await zk.exists('/config'))!.version)
    })
  }

  /** The leader may not have committed the write of that answer. */
  nextAtFollower(): Promise<void> {
    return new Promise(resolve => (this.#onAnswer = resolve))
  }

  async compare(fleet: StoredFleet, zk: Client<unknown>): Promise<void> {
    const children = new Set(await zk.getChildren('/', { fresh: true }))
    const lost = this.paths.filter(path => !children.has(path.slice(1)))
    fleet.check('A44', lost.length > 0 && `the restore lacks ${lost}`)
    const { version } = (await zk.exists('/config'))!
    fleet.check('A44', version < this.version && `the restore has version ${version}, after ${this.version}`)
    const found = (await zk.history('/config', { limit: 1000 })).map(({ after }) => after?.stat.version).reverse()
    const isWhole = found.length === version + 1 && found.every((each, at) => each === at)
    fleet.check('C23', !isWhole && `the history of version ${version} has the versions ${found}`)
  }
}

export const exits: Story[] = [
  {
    name: 'A44: all exit amid writes and lose their disks, and the restore has each answered write and a whole history',
    setting: { hasDisks: true, historyKept, networkMs: 3 },
    async play(fleet) {
      const answered = new Answered()
      const options = { historyKept, autopilot: { replaceAfterMs: 5000 } }
      for (let round = 0; round <= ROUNDS; round++) {
        const instances = fleet.add(round === ROUNDS ? 1 : fleet.random.pick([2, 3, 3, 4]), options)
        fleet.application.isIdle = false
        await fleet.settle('A44')
        fleet.application.isIdle = true
        if (round === 0) await fleet.leader.zk!.create('/config', '')
        await answered.compare(fleet, fleet.leader.zk!)
        if (round === ROUNDS) return
        for (const each of instances) answered.writeAt(fleet, each)
        await fleet.pass(fleet.random.between(50, 200))
        await answered.nextAtFollower()
        const spreadMs = SPREADS_MS[round]!
        await Promise.all(instances.map(each => fleet.pass(fleet.random.between(0, spreadMs)).then(() => each.exit())))
      }
    },
  },
]
