/** Services change their settings twice a second, while members stop and start. No call may fail (W24). */
import type { Client } from '../../../lib/client/client.ts'
import { loadChange, type Settings } from '../../../lib/client/settings/live-settings.ts'
import { loadSettings, settings } from '../../../lib/client/settings/settings.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { OutsideClient } from '../fleet/store/outside-client.ts'
import type { Setting } from '../fleet/store/setting.ts'
import { storeRun } from '../fleet/store/store-run.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { keepsSession } from './live-sessions.ts'

export const CALL_FAILS = 'W24'
export const WRONGLY_CONFIRMED = 'W23'
const SERVICES = ['gateway', 'orders', 'worker']
const EVERY_MS = 500
/** Each instance has a key of its own, because a later change of the same key makes an earlier one NOT_CONFIRMED. */
const defaults = { counts: {} as Record<string, number> }

interface Follower {
  readonly name: string
  readonly zk: Client<unknown>
  readonly config: Settings<typeof defaults>
  readonly isRunning: () => boolean
}

class Services {
  confirmed = 0
  /** The errors that the story allows for now. */
  allowed: readonly string[] = []
  readonly #fleet: StoredFleet
  readonly #followers: Follower[] = []
  readonly #seen = new WeakSet<object>()
  #isOn = true

  constructor(fleet: StoredFleet) {
    this.#fleet = fleet
    void this.#followInstances().catch(fleet.verdict.fail)
  }

  /** Lets time pass without changes. */
  async rest(ms: number): Promise<void> {
    this.#isOn = false
    await this.#fleet.pass(ms)
    this.#isOn = true
  }

  async run(name: string, zk: Client<unknown>, isRunning: () => boolean, mayChange = isRunning): Promise<void> {
    const fleet = this.#fleet
    const config = await settings(zk, '/config', { defaults })
    const follower = { name, zk, config, isRunning }
    this.#followers.push(follower)
    for (let count = 1; mayChange(); count++) {
      const pause = fleet.pass(EVERY_MS)
      if (this.#isOn) await this.#change(follower, count)
      await pause
    }
  }

  /** At least so many more changes are confirmed. */
  async confirm(count: number): Promise<void> {
    const target = this.confirmed + count
    await this.#fleet.until(CALL_FAILS, () => this.confirmed < target && 'no change is confirmed', 30_000)
  }

  async #followInstances(): Promise<void> {
    for (; ; await this.#fleet.pass(20))
      for (const instance of this.#fleet.instances) {
        const { zk } = instance
        if (zk === undefined || this.#seen.has(zk) || zk.signal.aborted) continue
        this.#seen.add(zk)
        const isRunning = () => instance.zk === zk
        const running = this.run(`m${instance.machine.id}`, zk, isRunning, () => isRunning() && !zk.signal.aborted)
        running.catch(error => zk.signal.aborted || this.#fleet.verdict.fail(error))
      }
  }

  /** The checker: a confirmed change is in use at each instance that has had one session throughout the call. */
  async #change({ name, config }: Follower, count: number): Promise<void> {
    const [fleet, { allowed }] = [this.#fleet, this]
    const others = this.#followers.map(each => ({ ...each, hasSession: keepsSession(fleet, each.zk) }))
    try {
      await config.change({ counts: { [name]: count } })
    } catch (error) {
      const isAllowed = error instanceof ZooKeeperError && [...allowed, ...this.allowed].includes(error.code)
      return fleet.check(CALL_FAILS, !isAllowed && `a change at ${name} has failed: ${error}`)
    }
    this.confirmed++
    for (const other of others.filter(each => each.isRunning() && each.hasSession())) {
      const has = other.config.value.counts[name]
      fleet.check(WRONGLY_CONFIRMED, has !== count && `${count} of ${name} is confirmed, and ${other.name} has ${has}`)
    }
  }
}

interface Scene {
  readonly fleet: StoredFleet
  readonly services: Services
  readonly seed: number
}

const namesLeftOut = ({ warnings }: StoredFleet, since = 0) =>
  warnings.slice(since).find(line => line.includes('is left out'))

export const stories = {
  async 'a rollout'({ fleet, services, seed }) {
    await fleet.begin(3)
    const outside = await new OutsideClient(fleet, seed).open({ service: 'script' })
    services.run('outside', outside, () => true).catch(fleet.verdict.fail)
    for (const instance of fleet.wanted) {
      await services.confirm(4)
      // A member that is starting may be named, because the others cannot know why it is silent.
      const since = fleet.warnings.length
      await instance.stop()
      await services.confirm(2)
      fleet.check(CALL_FAILS, namesLeftOut(fleet, since))
      if (fleet.setting.hasDisks) instance.start()
      else fleet.add(1)
      await fleet.settle(CALL_FAILS)
    }
    await services.confirm(4)
  },

  async 'scaling from 1 to 6 and back'({ fleet, services }) {
    const [first] = await fleet.begin(1)
    fleet.add(5)
    await fleet.settle(CALL_FAILS)
    await services.confirm(12)
    await fleet.stop([first!, ...fleet.wanted.slice(2)])
    await services.confirm(4)
  },

  async 'a member that stays stopped'({ fleet, services }) {
    await fleet.begin(3)
    const since = fleet.warnings.length
    await fleet.leader.stop()
    await services.confirm(8)
    // A run ends after an hour.
    fleet.application.isIdle = true
    await services.rest(3_500_000)
    await services.confirm(8)
    fleet.check(CALL_FAILS, namesLeftOut(fleet, since))
  },

  async 'a member that is cut off'({ fleet, services }) {
    await fleet.begin(3)
    services.allowed = ['NOT_CHECKED', 'NOT_CONFIRMED', 'CONNECTION_LOSS', 'OPERATION_TIMEOUT', 'SESSION_EXPIRED']
    fleet.cutOff(fleet.followers[0]!)
    await fleet.pass(1000)
    await services.confirm(8)
    fleet.check(CALL_FAILS, !namesLeftOut(fleet) && 'no log names the member')
  },

  async 'a member that is cut off until it is removed'({ fleet, services }) {
    await fleet.begin(4)
    const resting = services.rest(100_000)
    await fleet.pass(1000)
    fleet.cutOff(fleet.followers[0]!)
    services.allowed = ['NOT_CHECKED', 'CONNECTION_LOSS', 'OPERATION_TIMEOUT', 'SESSION_EXPIRED']
    await resting
    await services.confirm(2)
    fleet.check(CALL_FAILS, !namesLeftOut(fleet)?.includes('(former member') && 'no log names the former member')
    fleet.heal()
    await services.rest(40_000)
    await fleet.settle(CALL_FAILS)
    const since = fleet.warnings.length
    await services.confirm(8)
    fleet.check(CALL_FAILS, namesLeftOut(fleet, since))
  },
} satisfies Record<string, (scene: Scene) => Promise<void>>

export const deployments = {
  disks: { hasDisks: true },
  PostgreSQL: { hasRows: true, proof: 'none', storeLeaseMs: 20_000, storeMs: 2 },
} satisfies Record<string, Partial<Setting>>

export async function violationOf(name: keyof typeof stories, deployment: keyof typeof deployments, seed: number) {
  await Promise.all([loadSettings(), loadChange()])
  const setting = { ...deployments[deployment], services: SERVICES, hasClientPorts: true, sessionTimeoutMs: 6000 }
  const play = (fleet: StoredFleet) => stories[name]({ fleet, services: new Services(fleet), seed })
  return (await storeRun({ name: `W24: ${name}`, setting, play }, seed)).violation
}
