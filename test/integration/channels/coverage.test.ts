/**
 * Fails when the API grows and the suites do not. A check covers a member of `Client` if its name begins with that
 * member, as in "get, exists: …", and if it really uses the member.
 */
import { expect } from 'chai'
import { Client } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import type { Bench } from './bench.ts'
import { runOnVirtualTime } from './benches/virtual-bench.ts'
import type { Check } from './suite.ts'
import { suites } from './suites.ts'

const INTERNAL = ['constructor', Symbol.for('vivarium.Client')]
const onEveryChannel = (check: Check) => !check.needsVirtualTime

/** The members of `Client` that a check uses on the clients of its bench. */
async function membersUsedBy(check: Check): Promise<PropertyKey[]> {
  const used: PropertyKey[] = []
  const get = (client: object, key: PropertyKey): unknown => {
    used.push(key)
    const member: unknown = Reflect.get(client, key)
    return typeof member === 'function' ? member.bind(client) : member
  }
  const spying = (bench: Bench): Bench => ({
    ...bench,
    client: async (id, options) => new Proxy(await bench.client(id, options), { get }) as never,
  })
  await runOnVirtualTime({ ...check, run: bench => check.run(spying(bench)) }, 'in process', 1)
  return used
}

describe('the suites of all channels', () => {
  const checks = suites.flatMap(({ name, checks }) => (name.startsWith('Client') ? checks.filter(onEveryChannel) : []))

  it('know the members of Client', () => {
    expect(Reflect.ownKeys(Client.prototype)).to.include.members(['get', 'state$', Symbol.asyncDispose])
  })

  for (const key of Reflect.ownKeys(Client.prototype).filter(key => !INTERNAL.includes(key))) {
    const member = key === Symbol.asyncDispose ? 'asyncDispose' : String(key)
    it(`check Client.${member}`, async () => {
      const check = checks.find(({ name }) => name.split(':')[0]!.split(', ').includes(member))
      if (check === undefined) expect.fail(`Add a check "${member}: …" to test/integration/channels/client/.`)
      expect(await membersUsedBy(check)).to.include(key)
    })
  }

  it('check every recipe', () => {
    const checked = suites.filter(({ checks }) => checks.some(onEveryChannel)).map(({ name }) => name)
    // The suites of Lock, lead and observable work check the first three. The last uses no channel.
    expect([...checked, 'Lease', 'leader$', 'lead$', 'untilShutdown']).to.include.members(Object.keys(recipes))
  })
})
