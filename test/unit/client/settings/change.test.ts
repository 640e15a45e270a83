/** `change` and `reset` of settings. */
import { expect } from 'chai'
import * as z from 'zod'
import { Session } from '../../../../lib/client/session/session.ts'
import { SettingsDraft } from '../../../../lib/client/settings/change/settings-draft.ts'
import {
  type Client,
  type Frozen,
  json,
  op,
  Permission,
  type Settings,
  settings,
  text,
  ZooKeeperError,
} from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'
import { refused } from '../../../support/refusal.ts'

const PATH = '/config'
const defaults = { retries: 2, hosts: ['a'], tls: { port: 443, key: '' }, limits: {} as Record<string, number> }

describe('W23: a change of settings from code', () => {
  let ensemble: Ensemble
  let zk: Client<string>
  let config: Settings<typeof defaults, Frozen<typeof defaults>, typeof defaults>
  let undo: (() => void) | undefined
  const stored = async (path = PATH) => ((await zk.exists(path)) ? (await zk.get(path)).value : undefined)
  const other = (id = 2) => ensemble.client(id, { codec: json, service: 'orders' })
  const unwritten = async (call: Promise<unknown>, code: Parameters<typeof refused>[1]) => {
    const before = await stored()
    const error = await refused(call, code)
    expect([error.outcome, await stored()]).to.deep.equal(['not-applied', before])
    return error
  }
  /** Runs `act` once, between the check and the write. */
  const beforeWrite = (act: (write: () => Promise<void>) => Promise<unknown>) => {
    undo = replaceMethod(SettingsDraft.prototype, 'write', write => {
      return async function (this: SettingsDraft) {
        undo!()
        await act(() => write.call(this))
      }
    })
  }

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await ensemble.client(1, { codec: text })
    config = await settings(zk, PATH, { defaults })
  })
  afterEach(() => {
    undo?.()
    undo = undefined
    return ensemble.close()
  })

  it('merges objects, replaces lists, and resolves when all instances have it', async () => {
    const there = await settings(await other(), PATH, { defaults })
    await config.change({ tls: { port: 8443 }, retries: undefined })
    expect([config.value.tls, there.value.tls.port]).to.deep.equal([{ port: 8443, key: '' }, 8443])
    await config.change({ hosts: ['b'], tls: { key: 'k' } })
    expect(await stored()).to.equal('{"tls":{"port":8443,"key":"k"},"hosts":["b"]}')
    await config.reset(['tls.port', 'hosts'])
    expect([there.value.tls.port, await stored()]).to.deep.equal([443, '{"tls":{"key":"k"}}'])
  })

  it('keeps the text of other fields, and changes small znodes in the same transaction', async () => {
    await zk.create(PATH, '{\n  "big": 12345678901234567890\n}\n')
    await zk.create(`${PATH}/tls/port`, '80', { parents: true })
    await config.change({ retries: 3, tls: { port: 81 } })
    expect(await stored()).to.equal('{\n  "big": 12345678901234567890,\n  "retries": 3\n}\n')
    const [root, port] = [await zk.get(PATH), await zk.get(`${PATH}/tls/port`)]
    expect([port.value, port.stat.mzxid]).to.deep.equal(['81', root.stat.mzxid])
    await config.reset('tls')
    expect(await zk.getChildren(PATH)).to.deep.equal([])
  })

  it('takes the names of an object as they are', async () => {
    await zk.create(PATH, '{"limits":{"a.b":1,"a":{}}}')
    await config.change({ limits: { a: { b: 2 } as never, 'example.org': 5, ['__proto__']: 6 } })
    expect(await stored()).to.equal('{"limits":{"a.b":1,"a":{"b":2},"example.org":5,"__proto__":6}}')
    await config.reset('limits.example\\.org')
    expect(Object.keys(config.value.limits)).to.deep.equal(['a.b', 'a', '__proto__'])
  })

  it('checks again if a znode is deleted and created again during the check', async () => {
    await zk.create(PATH, '{"retries":3}')
    beforeWrite(write => zk.multi([op.delete(PATH), op.create(PATH, '{"retries":5}')]).then(write))
    await config.change({ hosts: [] })
    expect(await stored()).to.equal('{"retries":5,"hosts":[]}')
  })

  it('takes 7 round trips: two reads, the write, and two polls each to check and to confirm', async () => {
    await settings(await other(), PATH, { defaults })
    await config.change({ retries: 3 })
    let [inFlight, roundTrips] = [0, 0]
    undo = replaceMethod(Session.prototype, 'request', request => {
      return function (this: Session, ...given: Parameters<typeof request>) {
        if (inFlight++ === 0) roundTrips++
        return request.apply(this, given).finally(() => inFlight--)
      } as never
    })
    for (const change of [() => config.change({ retries: 4 }), () => config.reset('retries')]) {
      roundTrips = 0
      await ensemble.run(change())
      expect(roundTrips).to.equal(7)
    }
  })

  it('waits for no timer of the instances', async () => {
    await settings(await other(), PATH, { defaults })
    await ensemble.run(config.change({ retries: 3 }))
    for (const retries of [4, 5]) {
      const began = ensemble.clock.now()
      await ensemble.run(config.change({ retries }))
      expect(ensemble.clock.now() - began).to.be.below(50)
    }
  })

  it('writes nothing when it is repeated', async () => {
    for (const repeat of [() => config.change({ retries: 3 }), () => config.reset('retries')]) {
      await repeat()
      const { stat } = await zk.get(PATH)
      await repeat()
      expect((await zk.get(PATH)).stat.mzxid).to.equal(stat.mzxid)
    }
    const optional = await settings(zk, '/optional', { schema: z.object({ proxy: z.string().optional() }) })
    await optional.reset('proxy')
  })

  it("takes the schema's input, and so does its type", async () => {
    const schema = z.object({
      timeout: z.number().transform(seconds => seconds * 1000),
      since: z.iso.date().transform(day => new Date(day)),
    })
    await zk.create('/typed', '{"timeout":1,"since":"2026-01-01"}')
    const typed = await settings(zk, '/typed', { schema })
    await typed.change({ timeout: 5, since: '2027-01-01' })
    expect([typed.value.timeout, typed.value.since.getUTCFullYear()]).to.deep.equal([5000, 2027])
    // @ts-expect-error the output
    expect((await refused(typed.change({ since: typed.value.since }), 'BAD_ARGUMENTS')).message).to.include('since')
    // @ts-expect-error no such key
    await refused(typed.change({ timeot: 1 }), 'BAD_ARGUMENTS')
    // @ts-expect-error another type
    await refused(config.change({ tls: { port: true } }), 'INVALID_DATA')
    const annotated: Settings<z.output<typeof schema>> = typed
    await annotated.change({ timeout: 6 })
  })

  it('says who refuses which key', async () => {
    await settings(await other(), PATH, { schema: z.object({ retries: z.number().max(5).default(1) }) })
    const { message, issues } = await unwritten(config.change({ retries: 6 }), 'INVALID_DATA')
    expect(message).to.match(/nothing was written to \/config: orders at .*member 2.* refuses retries: Too big/)
    expect(issues?.map(({ path }) => path)).to.deep.equal([['retries']])
  })

  it('refuses a reset that leaves an instance without a value', async () => {
    await config.change({ retries: 3 })
    await settings(await other(), PATH, { schema: z.object({ retries: z.number() }) })
    await unwritten(config.reset('retries'), 'INVALID_DATA')
  })

  it('refuses a key that no instance uses, and names a similar one', async () => {
    for (const call of [() => config.change({ retrys: 3 } as never), () => config.reset('retrys' as string)])
      expect((await unwritten(call(), 'BAD_ARGUMENTS')).message).to.include('Did you mean retries?')
  })

  it('has no secret in an error, and no name inside one', async () => {
    const quoting = z.string().refine(value => value === '', { error: ({ input }) => `${input} is wrong` })
    const schema = z.object({ password: quoting.default(''), tokens: z.record(z.string(), quoting).default({}) })
    await settings(await other(), '/secret', { schema })
    const own = await settings(zk, '/secret', { schema, secrets: ['password', 'tokens'] })
    for (const values of [{ password: 'hunter2' }, { tokens: { hunter2: 'x' } }, { tokens: { hunter2: 1n } }]) {
      const error = await own.change(values as never).catch(error => error)
      expect(error).to.be.instanceOf(ZooKeeperError)
      expect(JSON.stringify([error.stack, error.issues, String(error.cause)])).to.not.include('hunter2')
    }
  })

  it('refuses a key that this process gets from a variable or a file', async () => {
    const file = import.meta.filename
    const variables = { APP_RETRIES: '7', APP_TLS__KEY_FILE: file }
    const own = await settings(zk, PATH, { defaults, env: 'APP', variables })
    const changes = [{ retries: 7 }, { tls: { ...own.value.tls } }, { tls: null as never }]
    for (const values of changes)
      expect((await unwritten(own.change(values), 'BAD_ARGUMENTS')).message)
        .to.match(/from APP_/)
        .and.not.include('W23')
    await own.change({ tls: { port: 1 } })
    await zk.set(PATH, '{"tls":{"key":"stored by mistake"}}')
    await own.reset('tls.key')
    expect(await stored()).to.equal('{"tls":{}}')
  })

  it('refuses what is no JSON, no key or no change', async () => {
    const cycle: { limits?: unknown } = {}
    cycle.limits = cycle
    const wrong = [undefined, [], 'a', {}, { tls: {} }, cycle, { hosts: [undefined] }]
    for (const values of [...wrong, ...[Number.NaN, 1n, new Map(), String].map(retries => ({ retries }))])
      await unwritten(config.change(values as never), 'BAD_ARGUMENTS')
    for (const keys of [undefined, [], '', 'a..b', 7, ['tls', 'tls.port']])
      await unwritten(config.reset(keys as never), 'BAD_ARGUMENTS')
    await unwritten(config.change({ retries: 1 }, { force: true } as never), 'BAD_ARGUMENTS')
    await unwritten(config.change({ hosts: ['x'.repeat(400_000)] }), 'DATA_TOO_LARGE')
    await unwritten(config.change({ retries: 1 }, { signal: AbortSignal.abort() }), 'ABORTED')
    await config.close()
    await unwritten(config.change({ retries: 1 }), 'CLOSED')
  })

  it('checks again after a conflict', async () => {
    const schema = z.object({ min: z.number().default(0), max: z.number().default(9) }).refine(s => s.min <= s.max)
    const range = await settings(zk, '/range', { schema })
    beforeWrite(write => zk.create('/range', '{"max":8}').then(write))
    await range.change({ min: 1 })
    expect(range.value).to.deep.equal({ min: 1, max: 8 })
    beforeWrite(write => zk.set('/range', '{"max":4}').then(write))
    await refused(range.change({ min: 5 }), 'INVALID_DATA')
    expect(await stored('/range')).to.equal('{"max":4}')
  })

  it('loses none of many changes at once, and keeps the order of its own', async () => {
    const all = [config, ...(await Promise.all([2, 3].map(async id => settings(await other(id), PATH, { defaults }))))]
    const names = Array.from({ length: 12 }, (_, index) => `user${index}`)
    await Promise.all(names.map((name, index) => all[index % 3]!.change({ limits: { [name]: index } })))
    expect(config.value.limits).to.have.all.keys(names)
    beforeWrite(write => new Promise<void>(resolve => ensemble.clock.schedule(1000, resolve)).then(write))
    await Promise.all([1, 2, 3].map(retries => config.change({ retries })))
    expect(config.value.retries).to.equal(3)
  })

  it('writes nothing while an instance does not answer, and names it', async () => {
    await settings(await ensemble.client(3, { sessionTimeoutMs: 30_000 }), PATH, { defaults })
    await ensemble.advance(500)
    ensemble.pause(3)
    for (const options of [{ timeout: 2500 }, {}])
      expect((await unwritten(config.change({ retries: 3 }, options), 'NOT_CHECKED')).message).to.include('member 3')
  })

  it('says that it has written, if an instance overrides the key or the wait ends', async () => {
    const stop = new AbortController()
    beforeWrite(write => write().then(() => stop.abort()))
    const aborted = await refused(config.change({ retries: 4 }, { signal: stop.signal }), 'NOT_CONFIRMED')
    expect([aborted.outcome, await stored()]).to.deep.equal(['unknown', '{"retries":4}'])
    await settings(await other(), PATH, { defaults, env: 'APP', variables: { APP_RETRIES: '7' } })
    const { message } = await refused(config.change({ retries: 3 }), 'NOT_CONFIRMED')
    expect(message).to.match(/was written.*orders .* overrides retries with APP_RETRIES/)
  })

  it('finds out that a write without an answer has taken effect, also under a revision', async () => {
    const lost = new ZooKeeperError('CONNECTION_LOSS', 'no answer', { outcome: 'unknown' })
    beforeWrite(write => write().then(() => Promise.reject(lost)))
    await config.change({ retries: 4 }, { revision: config.revision })
    expect([config.value.retries, (await zk.get(PATH)).stat.version]).to.deep.equal([4, 0])
  })

  it('says that it may have written, if the write has no answer and it cannot find out', async () => {
    const lost = new ZooKeeperError('CONNECTION_LOSS', 'no answer', { outcome: 'unknown' })
    undo = replaceMethod(SettingsDraft.prototype, 'write', () => {
      return async function (this: SettingsDraft) {
        this.isSent = true
        throw lost
      }
    })
    const { outcome, message } = await refused(config.change({ retries: 4 }), 'CONNECTION_LOSS')
    expect([outcome, message.includes('may have been written')]).to.deep.equal(['unknown', true])
  })

  it('overwrites no key of a change that is written at the same moment', async () => {
    await config.change({ retries: 3 })
    const there = await settings(await other(), PATH, { defaults })
    // Both have passed their checks, so only the write itself can notice the other one.
    const [both, writes] = [Promise.withResolvers<void>(), new Set<SettingsDraft>()]
    undo = replaceMethod(SettingsDraft.prototype, 'write', write => {
      return async function (this: SettingsDraft) {
        if (writes.add(this).size === 2) both.resolve()
        await both.promise
        await write.call(this)
      }
    })
    await Promise.all([config.change({ limits: { a: 1 } }), there.change({ limits: { b: 2 } })])
    expect([config.value.limits, writes.size]).to.deep.equal([{ a: 1, b: 2 }, 3])
  })

  it('ends before the close of its client', async () => {
    const there = await settings(await other(), PATH, { defaults })
    beforeWrite(write => new Promise<void>(resolve => ensemble.clock.schedule(3000, resolve)).then(write))
    await Promise.all([config.change({ retries: 4 }), zk.close()])
    expect(there.value.retries).to.equal(4)
  })

  it("needs the command's rights, and protects a new znode as its parent is", async () => {
    const acl = [{ scheme: 'world', id: 'anyone', perms: Permission.ALL & ~Permission.ADMIN }]
    const guest = await settings(await ensemble.client(2, { identities: [] }), PATH, { defaults })
    await zk.setAcl('/', acl)
    await unwritten(guest.change({ retries: 3 }), 'NO_AUTH')
    await unwritten(guest.reset('retries'), 'NO_AUTH')
    await config.change({ retries: 3 })
    expect((await zk.getAcl(PATH)).acl).to.deep.equal(acl)
  })

  it('works below a chroot, and with the option codec', async () => {
    await zk.create('/app/config/proxy', 'null', { parents: true })
    const own = await settings(zk.chroot('/app'), PATH, { defaults: { proxy: null as string | null }, codec: json })
    await own.change({ proxy: 'local' })
    expect([own.value.proxy, await stored('/app/config/proxy')]).to.deep.equal(['local', '"local"'])
  })
})
