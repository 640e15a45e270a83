import { expect } from 'chai'
import { z } from 'zod'
import { checkChange } from '../../../../lib/client/calls/change-check.ts'
import { confirmChange } from '../../../../lib/client/calls/confirmation.ts'
import { listWithKeys } from '../../../../lib/client/calls/consumer-list.ts'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { Session } from '../../../../lib/client/session/session.ts'
import { loadSettings } from '../../../../lib/client/settings/settings.ts'
import { QuestionRound } from '../../../../lib/host/consumers/question-round.ts'
import { type Client, json, settings } from '../../../../lib/index.ts'
import { toPathPart } from '../../../../lib/model/messages/consumers.ts'
import { CONSUMER_REPORT_PATHS } from '../../../../lib/model/messages/peer-paths.ts'
import { Permission } from '../../../../lib/model/tree/acl.ts'
import { NEVER_ABORTS } from '../../../../lib/platform/waits.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'

describe('W18: the check of a candidate', () => {
  const ADA = { scheme: 'digest', id: 'ada:x' }
  const consumer = { kind: 'settings', path: '/config', release: '0.5.0', findings: [] } as const
  let ensemble: Ensemble
  let operator: Client
  let service: Client
  let validated: unknown[]
  const recording = z.any().refine(value => validated.push(value) > 0)

  async function settled<T>(work: Promise<T>): Promise<T> {
    work.catch(() => undefined)
    await ensemble.advance(2000)
    return work
  }
  function check(value: unknown, path = '/config', zk = operator) {
    const znode = { path, data: value === null ? null : json.encode(value), fields: [] }
    return settled(checkChange(zk, '/config', [znode], { timeoutMs: 1000, signal: NEVER_ABORTS }))
  }

  beforeEach(async () => {
    await loadSettings()
    validated = []
    ensemble = await openEnsemble(2)
    operator = await ensemble.client(1, { identities: [ADA] })
    service = await ensemble.client(2, { identities: [] })
  })
  afterEach(() => ensemble.close())

  it('needs the right to write, create or delete', async () => {
    await operator.create('/config')
    await operator.create('/config/old')
    await operator.setAcl('/config', [{ scheme: 'world', id: 'anyone', perms: Permission.READ }])
    await settings(service, '/config', { schema: recording })
    validated = []
    for (const [value, path] of [
      [{}, '/config'],
      [1, '/config/new'],
      [null, '/config/old'],
    ] as const)
      expect(await check(value, path).catch(error => error.code), path).to.equal('NO_AUTH')
    expect(validated).to.deep.equal([])
  })

  it('goes to no instance that may not read the znode', async () => {
    await operator.create('/config')
    await operator.create('/config/secret', undefined, { acl: [{ ...ADA, perms: Permission.ALL }] })
    await settings(service, '/config', { schema: recording })
    for (const path of ['/config/secret', '/config/secret/new'])
      expect((await check('hunter2', path)).unanswered).to.deep.equal([`member 2 may not read ${path}`])
    expect(JSON.stringify(validated)).not.to.include('hunter2')
  })

  it('waits until the copy and its replica are current', () => {
    const tree = { has: () => true, get: () => ({}) }
    const question = { id: 'a', candidate: [{ path: '/config', data: '' }] }
    const round = new QuestionRound({ tree } as never, { permits: () => true } as never, question)
    expect(round.stateOf({ ...consumer, isCurrent: false }, [], () => expect.fail()).question).to.equal('open')
  })

  for (const [name, fail] of Object.entries({
    throws: () => expect.fail('hunter2'),
    'never settles': () => new Promise(() => undefined),
  }))
    it(`is refused by a schema that ${name}`, async () => {
      const own = await settings(service, '/config', { schema: z.any().refine(({ a }) => a === undefined || fail()) })
      const { refusals } = await check({ a: 'hunter2' })
      expect(refusals).to.deep.equal(['member 2 refuses a value: the schema throws, or is asynchronous'])
      expect([own.state, own.value]).to.deep.equal(['live', {}])
    })

  it('objects to a list with items unlike those of the default, unless a schema accepts it', async () => {
    const defaults = { ports: [80] }
    await settings(operator, '/config', { defaults })
    await settings(service, '/config', { defaults, schema: z.object({ ports: z.array(z.unknown()) }) })
    const { instances } = await check({ ports: ['http'] })
    const kinds = instances.map(({ consumers }) => consumers[0]!.findings.map(({ kind }) => kind))
    expect(kinds).to.have.deep.members([['refused'], []])
  })

  it('gives each of several operators the answer to its own candidate', async () => {
    await settings(service, '/config', { defaults: { a: 1 } })
    const options = { timeoutMs: 1000, signal: NEVER_ABORTS }
    const ask = (a: unknown) =>
      checkChange(operator, '/config', [{ path: '/config', data: json.encode({ a }), fields: [] }], options)
    const verdicts = await settled(Promise.all([2, 'many', 3].map(ask)))
    expect(verdicts.map(({ refusals }) => refusals.length)).to.deep.equal([0, 1, 0])
  })

  it('keeps the refusal of an instance that stops before the others have answered', async () => {
    await settings(service, '/config', { defaults: { a: 1 } })
    await operator.get(CONSUMER_REPORT_PATHS + toPathPart({ number: 1, total: 1, id: 1, consumer, answers: true }))
    const znode = { path: '/config', data: json.encode({ a: 'many' }), fields: [] }
    const checking = checkChange(operator, '/config', [znode], { timeoutMs: 1000, signal: NEVER_ABORTS })
    await ensemble.advance(600)
    await service.close()
    expect((await settled(checking)).refusals).to.have.length(1)
  })

  it('is confirmed with a warning beside settings whose session has ended', async () => {
    await settings(service, '/config', { defaults: { a: 1 } })
    ensemble.partition([[1], [2]])
    await ensemble.advance(60_000)
    ensemble.heal()
    await ensemble.advance(30_000)
    const zk = await ensemble.client(1)
    await settings(zk, '/config', { defaults: { a: 1 } })
    const change = { path: '/config', isRecursive: false, zxid: await zk.sync(), znodes: [] }
    const options = { timeoutMs: 1000, signal: NEVER_ABORTS, isStillInTree: async () => true }
    const { problems, warnings } = await settled(confirmChange(zk, change, options))
    expect(problems).to.deep.equal([])
    expect(warnings.join()).to.match(/^at member 2, .* of \/config get no changes/)
  })

  it('does not wait for a delayed report after a single plain write', async () => {
    await operator.create('/config/a', json.encode(1), { parents: true })
    const config = await settings(service, '/config', { defaults: { a: 1 } })
    const { clock } = internalsOf(service)
    for (const a of [2, 4]) {
      await ensemble.advance(1000)
      await operator.set('/config/a', json.encode(a))
      const began = clock.now()
      await ensemble.run(config.change({ a: a + 1 }))
      expect(clock.now() - began).to.be.below(100)
    }
  })

  it('gets one report for many plain writes that follow each other', async () => {
    await operator.create('/config/a', json.encode(0), { parents: true })
    await settings(service, '/config', { defaults: { a: 0 } })
    await ensemble.advance(1000)
    let reports = 0
    const undo = replaceMethod(Session.prototype, 'sendInternal', send => {
      return function (this: Session, request, answered, failed) {
        if (request.kind === 'getData' && request.path.startsWith(CONSUMER_REPORT_PATHS)) reports++
        send.call(this, request, answered, failed)
      }
    })
    try {
      for (let a = 1; a <= 20; a++) {
        await operator.set('/config/a', json.encode(a))
        await ensemble.advance(10)
      }
    } finally {
      undo()
    }
    expect(reports).to.be.within(1, 5)
  })

  it('names a client of release 0.5, and does not ask it', async () => {
    await service.get(CONSUMER_REPORT_PATHS + toPathPart({ number: 1, total: 1, id: 1, consumer }))
    expect((await check({})).unanswered.join()).to.match(/^member 2 cannot answer/)
  })

  it('reaches another member up to its limit', async () => {
    await settings(service, '/config', { defaults: { a: 1 } })
    expect((await check({ a: 'x'.repeat(349 * 1024) })).refusals).to.have.length(1)
    expect((await check({ a: 'x'.repeat(350 * 1024) })).unanswered.join()).to.match(/at most 350 KiB/)
  })

  it('lists the present keys, without those inside a secret or in a hidden znode', async () => {
    const keys = async (zk: Client) => (await settled(listWithKeys(zk, '/'))).instances[0]!.consumers[0]!.keys
    await operator.create('/config/tokens/hunter2', json.encode(1), { parents: true })
    await settings(operator, '/config', { defaults: { a: 1, tokens: {} }, secrets: ['tokens'] })
    await ensemble.advance(200)
    const tokens = { name: 'tokens', type: 'object', from: 'znode', at: '/config/tokens' }
    expect(await keys(service)).to.deep.equal([{ name: 'a', type: 'number', from: 'default' }, tokens])
    await operator.create('/config/a', json.encode(2), { acl: [{ ...ADA, perms: Permission.ALL }] })
    await ensemble.advance(200)
    expect(await keys(operator)).to.deep.equal([{ name: 'a', type: 'number', from: 'znode', at: '/config/a' }, tokens])
    expect(await keys(service)).to.deep.equal([tokens])
  })
})
