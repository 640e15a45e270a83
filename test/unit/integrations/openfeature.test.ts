/** The provider, driven by OpenFeature's own SDK. */
import { createRequire } from 'node:module'
import { type EvaluationContext, OpenFeature, ProviderEvents } from '@openfeature/server-sdk'
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import type { MirrorSnapshot } from '../../../lib/client/mirror/mirror-snapshot.ts'
import { type Client, json, op, text } from '../../../lib/index.ts'
import { VivariumProvider } from '../../../lib/integrations/openfeature/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { Heard, refused } from '../../support/refusal.ts'

const flag = (more: object = {}) => ({
  state: 'ENABLED',
  variants: { on: true, off: false },
  defaultVariant: 'off',
  ...more,
})
const ON = flag({ defaultVariant: 'on' })
const onIf = (condition: unknown) => flag({ targeting: { if: [condition, 'on', null] } })
const rollout = (percent: number) =>
  flag({
    targeting: {
      fractional: [
        ['on', percent],
        ['off', 100 - percent],
      ],
    },
  })

describe('VivariumProvider', () => {
  let ensemble: Ensemble
  let zk: Client<unknown>
  let provider: VivariumProvider
  let heard: Heard
  let events: string[]
  const features = OpenFeature.getClient()

  beforeEach(async () => {
    heard = new Heard()
    ensemble = await openEnsemble(3, { logger: () => heard })
    zk = await ensemble.client(1, { codec: json, onExpiry: 'renew' })
    provider = new VivariumProvider(zk, '/flags')
    events = []
    for (const name of ['Ready', 'ConfigurationChanged', 'Stale', 'Error'] as const)
      OpenFeature.addHandler(ProviderEvents[name], details => {
        if (details?.providerName !== 'vivarium') return
        events.push([name, ...((details as { flagsChanged?: string[] }).flagsChanged ?? [])].join(' '))
      })
  })
  afterEach(async () => {
    OpenFeature.clearHandlers()
    await OpenFeature.clearProviders()
    await ensemble.close()
  })

  async function open(flags: Record<string, unknown> = {}): Promise<void> {
    for (const [key, definition] of Object.entries(flags)) await put(key, definition)
    await OpenFeature.setProviderAndWait(provider)
  }

  /** The key '' is the document. */
  async function put(key: string, definition: unknown, client = zk): Promise<void> {
    await client.set(key === '' ? '/flags' : `/flags/${key}`, definition, { upsert: true, parents: true })
    await ensemble.advance(10)
  }

  const isOn = (key: string, context?: EvaluationContext) => features.getBooleanValue(key, false, context)
  const invalid = async () =>
    [...(await firstValueFrom(provider.invalid$))].map(([key, { reason }]) => `${key}: ${reason}`)

  it('looks only at the znode that has changed, and falls back to the document when it is deleted', async () => {
    await open({ '': { flags: { a: flag() } }, b: ON, c: ON })
    const looked = new Set<string>()
    // This test also runs with the packed package, which has its own copy of the class.
    const mirror = await zk.mirror('/flags')
    const prototype: MirrorSnapshot<unknown> = Object.getPrototypeOf(await firstValueFrom(mirror.snapshot$))
    await mirror.close()
    const undo = replaceMethod(prototype, 'get', get => {
      return function (this: MirrorSnapshot<unknown>, name) {
        looked.add(name)
        return get.call(this, name)
      }
    })
    try {
      await put('a', ON)
      expect(await isOn('a')).to.equal(true)
      await zk.delete('/flags/a')
      await ensemble.advance(10)
    } finally {
      undo()
    }
    expect([await isOn('a'), await isOn('b'), [...looked]]).to.deep.equal([false, true, ['', 'a']])
  })

  it('resolves each type with its variant, its reason and its metadata', async () => {
    const one = (value: unknown) => flag({ variants: { one: value }, defaultVariant: 'one' })
    await open({ '': { metadata: { set: 'shop' } }, a: ON, b: one('blue'), c: one(1.5), 'team/d': one({ sizes: [1] }) })
    const flagMetadata = { set: 'shop' }
    expect(await features.getBooleanDetails('a', false)).to.deep.include({
      value: true,
      variant: 'on',
      reason: 'STATIC',
      flagMetadata,
    })
    expect([await features.getStringValue('b', ''), await features.getNumberValue('c', 0)]).to.deep.equal(['blue', 1.5])
    const object = await features.getObjectValue('team/d', {})
    expect(object).to.deep.equal({ sizes: [1] })
    expect((object as { sizes: unknown }).sizes).to.be.frozen
    expect([events, heard.has('flag')]).to.deep.equal([['Ready'], false])
  })

  it("gives the caller's default for a missing flag, another type and a disabled flag", async () => {
    await open({ a: ON, b: { ...ON, state: 'DISABLED' } })
    for (const key of ['none', '', '/', '__proto__', 'constructor'])
      expect(await features.getBooleanDetails(key, true)).to.include({ value: true, errorCode: 'FLAG_NOT_FOUND' })
    expect(await features.getStringDetails('a', 'x')).to.include({ value: 'x', errorCode: 'TYPE_MISMATCH' })
    // flagd-core 1 calls a disabled flag missing.
    const { version } = createRequire(import.meta.url)('@openfeature/flagd-core/package.json')
    const reason = version.startsWith('1.') ? 'ERROR' : 'DISABLED'
    expect(await features.getBooleanDetails('b', false)).to.include({ value: false, reason })
  })

  it('applies rules to the context of each evaluation', async () => {
    await open({
      mail: onIf({ ends_with: [{ var: 'email' }, '@example.org'] }),
      version: onIf({ sem_ver: [{ var: 'app.version' }, '>=', '1.10.0'] }),
    })
    expect(await features.getBooleanDetails('mail', false, { email: 'ada@example.org' })).to.include({
      value: true,
      reason: 'TARGETING_MATCH',
    })
    expect(await features.getBooleanDetails('mail', true, { email: 'ada@example.com' })).to.include({
      value: false,
      reason: 'DEFAULT',
    })
    expect(await isOn('mail')).to.equal(false)
    expect(await Promise.all(['1.9.0', '1.10.1'].map(version => isOn('version', { app: { version } })))).to.deep.equal([
      false,
      true,
    ])
  })

  it('rolls out to a percentage, keeps those users when it grows, and picks others for another flag', async () => {
    await open({ a: rollout(20), b: rollout(20) })
    const users = Array.from({ length: 2000 }, (_, index) => `user-${index}`)
    const chosen = async (key: string) => {
      const answers = await Promise.all(users.map(targetingKey => isOn(key, { targetingKey })))
      return new Set(users.filter((_, index) => answers[index]))
    }
    const [first, other] = [await chosen('a'), await chosen('b')]
    await put('a', rollout(50))
    const second = await chosen('a')
    expect(first.size).to.be.closeTo(400, 60)
    expect(second.size).to.be.closeTo(1000, 70)
    expect([...first].filter(user => !second.has(user))).to.deep.equal([])
    expect([...first].filter(user => other.has(user)).length).to.be.closeTo(80, 30)
  })

  it("reads a whole flagd document with shared rules, and a znode overrides the document's flag", async () => {
    const staff = (suffix: string) => ({ staff: { ends_with: [{ var: 'email' }, suffix] } })
    const document = { $schema: 'flags.json', flags: { a: onIf({ $ref: 'staff' }), b: ON, c: ON } }
    await open({ '': { ...document, $evaluators: staff("$$'") }, b: flag(), d: onIf({ $ref: 'staff' }) })
    expect(await Promise.all([...'abcd'].map(key => isOn(key, { email: "a$$'" })))).to.deep.equal([
      true,
      false,
      true,
      true,
    ])
    await put('', { ...document, $evaluators: staff('.org') })
    await zk.delete('/flags/b')
    await ensemble.advance(10)
    expect(events).to.deep.equal(['Ready', 'ConfigurationChanged a d', 'ConfigurationChanged b'])
    expect(await isOn('b')).to.equal(true)
  })

  it('reports the changes of one transaction at another member in one event, and none for the same value', async () => {
    await open({ a: flag(), b: flag(), same: ON })
    const other = await ensemble.client(2, { codec: json })
    await other.multi([
      op.set('/flags/a', ON),
      op.delete('/flags/b'),
      op.create('/flags/c', ON),
      op.set('/flags/same', ON),
    ])
    await put('same', ON, other)
    expect(events).to.deep.equal(['Ready', 'ConfigurationChanged a b c'])
    expect([await isOn('a'), await isOn('c')]).to.deep.equal([true, true])
  })

  const nested = (depth: number): unknown => (depth === 0 ? true : { '!!': [nested(depth - 1)] })
  const broken: [string, unknown][] = [
    ['must be an object', true],
    ['variants must be an object', { state: 'ENABLED' }],
    ['all booleans', flag({ variants: { on: 'true', off: false } })],
    ['all booleans', flag({ variants: {} })],
    ['Invalid flag state', flag({ state: 'on' })],
    ['variants lacks the defaultVariant "of"', flag({ defaultVariant: 'of' })],
    ['targeting must be an object', flag({ targeting: 'on' })],
    ['unknown operator', onIf({ end_with: ['a', 'b'] })],
    ['$evaluators has no "toString"', onIf({ $ref: 'toString' })],
    ['more than 64 deep', onIf(nested(40))],
    ['more than 100000 values', onIf({ in: ['a', Array(100_000).fill(1)] })],
  ]
  for (const [why, definition] of broken)
    it(`keeps the last good definition, and reports: ${why}`, async () => {
      await open({ a: ON })
      await put('a', definition)
      await put('b', ON)
      expect([await isOn('a'), await isOn('b'), features.providerStatus]).to.deep.equal([true, true, 'READY'])
      expect((await invalid()).join())
        .to.match(/^a: the flag "a" in \/flags\/a: /)
        .and.include(why)
      expect(heard.lines.filter(line => line.includes('last good one'))).to.have.length(1)
      await put('a', flag())
      expect([await isOn('a'), await invalid()]).to.deep.equal([false, []])
      expect(events).to.deep.equal(['Ready', 'ConfigurationChanged b', 'ConfigurationChanged a'])
    })

  it('keeps the last good document, and each good flag of it', async () => {
    await open({ '': { flags: { a: ON, b: ON } } })
    for (const wrong of ['{"flags": {', '[]', 'null', '{"flags": 1}', '{"flag": {}}']) {
      await put('', wrong, zk.withCodec(text))
      expect([await isOn('a'), (await invalid()).length], wrong).to.deep.equal([true, 1])
    }
    await put('', { flags: { a: {}, b: flag() } })
    expect([await isOn('a'), await isOn('b'), (await invalid()).length]).to.deep.equal([true, false, 1])
  })

  it('answers PARSE_ERROR for a flag that was never good, and reads a file as editors save it', async () => {
    await put('a', '{', zk.withCodec(text))
    await put('b', `\ufeff${JSON.stringify(ON, null, 2).replaceAll('\n', '\r\n')}\r\n`, zk.withCodec(text))
    await open()
    expect(await features.getBooleanDetails('a', true)).to.include({ value: true, errorCode: 'PARSE_ERROR' })
    expect(await isOn('b')).to.equal(true)
  })

  it('refuses shared rules that loop or multiply, and takes large and deep ones within the limits', async () => {
    const doubling = Array.from({ length: 18 }, (_, n) => [
      `r${n}`,
      { and: [{ $ref: `r${n + 1}` }, { $ref: `r${n + 1}` }] },
    ])
    const $evaluators = { ...Object.fromEntries(doubling), r18: true, loop: { $ref: 'loop' } }
    const users = Array.from({ length: 50_000 }, (_, index) => `u${index}`)
    await open({
      '': { $evaluators },
      a: onIf({ $ref: 'r0' }),
      b: onIf({ $ref: 'loop' }),
      deep: onIf(nested(30)),
      large: onIf({ in: [{ var: 'targetingKey' }, users] }),
    })
    expect(await invalid()).to.have.length(2)
    expect([await isOn('deep'), await isOn('large', { targetingKey: 'u49999' })]).to.deep.equal([true, true])
  })

  it("warns of a flag that flagd's schema refuses, and uses it as flagd does", async () => {
    await open({ a: flag({ defaultVariant: 'on', targeting: { fractional: [['off', '100']] } }) })
    expect([heard.has("flagd's schema", '/flags/a'), await isOn('a', { targetingKey: 'ada' })]).to.deep.equal([
      true,
      true,
    ])
  })

  it('never compiles a rule to code', async () => {
    const { eval: original } = globalThis
    Object.assign(globalThis, { eval: () => expect.fail('eval') })
    try {
      await open({ a: onIf({ '==': [{ var: 'plan' }, 'pro'] }) })
      expect(await isOn('a', { plan: 'pro' })).to.equal(true)
    } finally {
      Object.assign(globalThis, { eval: original })
    }
  })

  it('is stale without a quorum, evaluates meanwhile, and is ready again after its session has expired', async () => {
    await open({ a: ON })
    ensemble.partition([[1], [2, 3]])
    await ensemble.until(() => features.providerStatus === 'STALE')
    await put('a', flag(), await ensemble.client(2, { codec: json }))
    await ensemble.advance(60_000)
    expect(await isOn('a')).to.equal(true)
    ensemble.heal()
    await ensemble.until(() => events.length === 4)
    expect(events.slice(0, 2)).to.deep.equal(['Ready', 'Stale'])
    expect(events.slice(2)).to.have.members(['Ready', 'ConfigurationChanged a'])
    expect([await isOn('a'), features.providerStatus]).to.deep.equal([false, 'READY'])
  })

  it('emits Error, and fails each evaluation, when its client has ended by an expiry', async () => {
    provider = new VivariumProvider(await ensemble.client(1), '/flags')
    await open({ a: ON })
    ensemble.partition([[1], [2, 3]])
    await ensemble.advance(60_000)
    ensemble.heal()
    await ensemble.until(() => features.providerStatus === 'ERROR')
    const { errorCode, errorMessage } = await features.getBooleanDetails('a', false)
    expect([errorCode, errorMessage?.includes('onExpiry')]).to.deep.equal(['GENERAL', true])
  })

  it('starts from the replica of a member that restarts without a quorum, and says that it is stale', async () => {
    await put('a', ON)
    await ensemble.peers.get(1)!.close()
    ensemble.partition([[1], [2, 3]])
    provider = new VivariumProvider(await (await ensemble.restart(1)).client({ wait: false }), '/flags')
    await ensemble.run(open())
    await ensemble.advance(10)
    expect([await isOn('a'), events, features.providerStatus]).to.deep.equal([true, ['Ready', 'Stale'], 'STALE'])
  })

  it('rejects at its timeout, and still becomes ready later', async () => {
    await ensemble.close()
    ensemble = await openEnsemble(3)
    ensemble.kill(1)
    ensemble.partition([[1], [2, 3]])
    await put('a', ON, await ensemble.client(2, { codec: json }))
    const cutOff = await (await ensemble.restart(1)).client({ wait: false })
    provider = new VivariumProvider(cutOff, '/flags', { timeout: 500 })
    await refused(ensemble.run(open()), 'CONNECTION_LOSS')
    expect(await features.getBooleanDetails('a', false)).to.include({ errorCode: 'PROVIDER_NOT_READY' })
    ensemble.heal()
    await ensemble.until(() => features.providerStatus === 'READY')
    expect([await isOn('a'), events]).to.deep.equal([true, ['Error', 'Ready']])
  })

  it('stops at its close, leaves the client open, and can be set again', async () => {
    await open({ a: flag() })
    await OpenFeature.clearProviders()
    await put('a', ON)
    expect(events).to.deep.equal(['Ready'])
    await open()
    expect(await isOn('a')).to.equal(true)
  })

  it('refuses wrong arguments', async () => {
    await refused(() => new VivariumProvider(undefined as never, '/flags'), 'BAD_ARGUMENTS')
    await refused(() => new VivariumProvider(zk, 'flags'), 'BAD_ARGUMENTS')
    await refused(() => new VivariumProvider(zk, '/flags', { timeoutMs: 1 } as never), 'BAD_ARGUMENTS')
  })
})
