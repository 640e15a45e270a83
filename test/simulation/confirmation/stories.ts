/** An operator changes settings under faults. Each verdict is compared with what the instances really have (W16). */
import { checkChange } from '../../../lib/client/calls/change-check.ts'
import { confirmChange } from '../../../lib/client/calls/confirmation.ts'
import type { Client } from '../../../lib/client/client.ts'
import { loadSettings, settings } from '../../../lib/client/settings/settings.ts'
import { raw, text } from '../../../lib/client/values/codec.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Instance } from '../fleet/store/instance.ts'
import { OutsideClient } from '../fleet/store/outside-client.ts'
import { storeRun } from '../fleet/store/store-run.ts'
import type { StoredFleet } from '../fleet/store/stored-fleet.ts'
import { keepsSession } from './live-sessions.ts'

export const WRONGLY_CONFIRMED = 'W16'
export const WRONGLY_ACCEPTED = 'W18'
const NOT_CONFIRMED = 'L2'
const PATH = '/config/limit'
const DEFAULT = 0

class Operator {
  readonly #fleet: StoredFleet
  readonly #zk: Client
  readonly #followed: { readonly zk: object; readonly config: { readonly value: { readonly limit: number } } }[] = []
  #strict: object | undefined

  constructor(fleet: StoredFleet, zk: Client) {
    this.#fleet = fleet
    this.#zk = zk
  }

  async follow<T>(zk: Client<T>): Promise<void> {
    this.#followed.push({ zk, config: await settings(zk, '/config', { defaults: { limit: DEFAULT } }) })
  }

  /** Sets or deletes the limit. Resolves with the problems, and the members that are left out. */
  async change(limit: number | string | undefined, timeoutMs = 3000): Promise<string> {
    const zk = this.#zk
    const followed = this.#followed.map(each => ({ ...each, hasSession: keepsSession(this.#fleet, each.zk) }))
    if (limit === undefined) await zk.delete(PATH, { ifExists: true })
    else await zk.set(PATH, text.encode(`${limit}`), { upsert: true, parents: true })
    const change = { path: PATH, isRecursive: false, zxid: await zk.sync(), znodes: [] }
    const { signal } = new AbortController()
    const { problems, leftOut } = await confirmChange(zk, change, {
      timeoutMs,
      signal,
      isStillInTree: async () => true,
    })
    const limits = followed.filter(each => each.hasSession()).map(({ config }) => config.value.limit)
    const isWrong = problems.length === 0 && limits.some(each => each !== (limit ?? DEFAULT))
    this.#fleet.check(WRONGLY_CONFIRMED, isWrong && `${limit} is confirmed, and the instances have ${limits}`)
    return [...problems, ...leftOut].join('\n')
  }

  /** Resolves with the objections. Only the instance of `followStrictly` refuses a text. */
  async check(value: number | string, timeoutMs = 3000): Promise<string> {
    const znode = { path: '/config/strict', data: text.encode(`${value}`), fields: [] }
    const { signal } = new AbortController()
    const hasSession = keepsSession(this.#fleet, this.#strict!)
    const { refusals, unanswered } = await checkChange(this.#zk, '/config', [znode], { timeoutMs, signal })
    const objections = [...refusals, ...unanswered].join('\n')
    this.#fleet.check(
      WRONGLY_ACCEPTED,
      typeof value === 'string' && objections === '' && hasSession() && `${value} has passed`,
    )
    return objections
  }

  async followStrictly<T>(zk: Client<T>): Promise<void> {
    this.#strict = zk
    await settings(zk, '/config', { defaults: { strict: 0 } })
    await this.expect(/^$/, 1)
    const verdicts = `${await this.check(1)}|${await this.check('many')}`
    this.#fleet.check(NOT_CONFIRMED, !/^\|.* refuses strict: .*$/.test(verdicts) && `the checks gave: ${verdicts}`)
  }

  async expect(pattern: RegExp, ...change: Parameters<Operator['change']>): Promise<void> {
    const problems = await this.change(...change)
    this.#fleet.check(NOT_CONFIRMED, !pattern.test(problems) && `expected ${pattern}, and got: ${problems}`)
  }
}

interface Scene {
  readonly fleet: StoredFleet
  readonly operator: Operator
  /** A standby, as is the operator's member. They have no link, so the leader relays. */
  readonly victim: Instance
  readonly seed: number
}

export const stories = {
  async 'a blocked application'({ fleet, operator, victim }) {
    await operator.followStrictly(victim.zk!)
    victim.block()
    await operator.check('many', 500)
    await operator.expect(/did not answer: it has not reported this change/, undefined, 500)
    await fleet.pass(8000)
    await operator.expect(/^.* is left out: its application is blocked.*$/, 2, 500)
    victim.resume()
    await operator.expect(/^$/, 3)
  },

  async 'a frozen member'({ operator, victim }) {
    victim.freeze()
    await operator.expect(/^.*member \d+\) did not answer: it is down, frozen.*$/, 2, 500)
  },

  async 'a client that is frozen until its session expires'({ fleet, operator, seed }) {
    const outside = new OutsideClient(fleet, seed)
    const worker = await outside.open({ service: 'worker', sessionTimeoutMs: 4000 })
    await operator.follow(worker)
    await operator.followStrictly(worker)
    await operator.expect(/worker at .* refuses? limit/, 'many')
    await operator.expect(/^$/, 2)
    outside.process.pause()
    await operator.check('many', 500)
    await operator.expect(/^worker at .* is left out: it did not answer until its session ended.*$/, 3, 20_000)
    outside.process.kill()
  },

  async 'a check during a random fault'({ fleet, operator, victim, seed }) {
    const random = new SeededRandom(seed, 'operator')
    const faults = [() => victim.block(), () => victim.freeze(), () => fleet.cutOff(victim)]
    await operator.followStrictly(victim.zk!)
    const check = operator.check('many')
    await fleet.pass(random.uint32() % 20)
    faults[random.uint32() % faults.length]!()
    await check
    fleet.heal()
  },

  async 'random faults'({ fleet, operator, victim, seed }) {
    const random = new SeededRandom(seed, 'operator')
    const any = <T>(...all: T[]) => all[random.uint32() % all.length] as T
    const faults = [() => victim.block(), () => victim.freeze(), () => fleet.cutOff(victim)]
    for (let round = 2; round < 6; round++) {
      any(...faults)()
      const change = operator.change(any<number | string | undefined>(round, round, 'many', undefined))
      await fleet.pass(random.uint32() % 2000)
      victim.resume()
      fleet.heal()
      await change
    }
    await fleet.pass(3000)
    await operator.expect(/^$/, 100, 15_000)
  },
} satisfies Record<string, (scene: Scene) => Promise<void>>

export async function violationOf(name: keyof typeof stories, seed: number) {
  await loadSettings()
  async function play(fleet: StoredFleet): Promise<void> {
    const instances = await fleet.begin(5)
    const [home, victim] = fleet.standbys as [Instance, Instance]
    const operator = new Operator(fleet, await home.zk!.peer!.client({ codec: raw }))
    for (const { zk } of instances) await operator.follow(zk!)
    await operator.expect(/^$/, 1)
    await stories[name]({ fleet, operator, victim, seed })
    victim.resume()
  }
  const setting = { hasClientPorts: true, sessionTimeoutMs: 6000 }
  return (await storeRun({ name: `W16: ${name}`, setting, play }, seed)).violation
}
