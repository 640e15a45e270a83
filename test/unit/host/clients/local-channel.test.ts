import { expect } from 'chai'
import type { ChannelAttachment, ChannelReceiver } from '../../../../lib/client/channel/channel.ts'
import type { Input } from '../../../../lib/core/input.ts'
import type { LocalChannelDependencies } from '../../../../lib/host/clients/local-attachment.ts'
import { LocalChannels } from '../../../../lib/host/clients/local-channel.ts'
import type { ClientEffect } from '../../../../lib/host/durability/held-answers.ts'
import type { ClientId } from '../../../../lib/model/ids.ts'
import { DONE } from '../../../../lib/model/messages/response.ts'
import { TRUSTED } from '../../../../lib/model/tree/acl.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import type { AuthScheme } from '../../../../lib/platform/auth/auth-scheme.ts'
import { Authenticator, standardSchemes, x509Scheme } from '../../../../lib/platform/auth/authenticator.ts'
import { digestOf } from '../../../../lib/platform/auth/digest.ts'
import { systemClock } from '../../../../lib/platform/clock.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { bytes } from '../../../support/fake-channel.ts'
import { settled } from '../../../support/virtual-clock.ts'

const client = 1 as ClientId
const reply = (cxid: number): ClientEffect => ({ kind: 'reply', client, cxid, zxid: zxid(1, cxid), response: DONE })
const notify = (path: string): ClientEffect => ({
  kind: 'notify',
  client,
  event: { type: 'dataChanged', path, zxid: zxid(1, 1) },
})

describe('local channel', () => {
  let inputs: Input[]
  let room: boolean
  let errors: string[]
  let warnings: string[]
  let channels: LocalChannels
  let dependencies: LocalChannelDependencies
  const sound = { timeoutMs: 5000, resume: undefined, lastZxidSeen: ZERO }
  beforeEach(() => {
    inputs = []
    room = true
    errors = []
    warnings = []
    dependencies = {
      offer: input => {
        if (room) inputs.push(input)
        return room
      },
      push: input => inputs.push(input),
      clock: systemClock(),
      heldUntil: () => undefined,
      followSubtree: () => () => undefined,
      readReplica: async () => undefined,
      lookUp: () => undefined,
      peerReads: {
        backups: { read: async () => new Uint8Array(0), end() {} },
        consumers: { list: async () => undefined },
        durability: () => expect.fail('no client asks'),
        inspect: () => undefined,
        afterLoop: setImmediate,
      },
      logger: { ...silentLogger, error: message => errors.push(message), warn: message => warnings.push(message) },
      dataBytesMax: 1000,
      audit: { authenticated: () => undefined },
      authenticator: new Authenticator(standardSchemes()),
      enforceAuthSchemes: [],
    }
    channels = new LocalChannels(dependencies)
  })

  function attach(received: string[], more: Partial<ChannelReceiver> = {}): ChannelAttachment {
    const receiver: ChannelReceiver = {
      attached: ({ session }) => received.push(`attached ${session}`),
      reply: cxid => received.push(`reply ${cxid}`),
      failed: (cxid, code, outcome) => received.push(`failed ${cxid} ${code} ${outcome}`),
      event: event => received.push(`event ${event.path}`),
      serving: serving => received.push(`serving ${serving}`),
      detached: code => received.push(`detached ${code}`),
      ...more,
    }
    return channels.channel().attach({ timeoutMs: 5000, resume: undefined, lastZxidSeen: ZERO }, receiver)
  }

  it("turns a client's calls into inputs, in order", () => {
    const attachment = attach([])
    attachment.send(1, { kind: 'ping' })
    attachment.detach()
    attachment.send(2, { kind: 'ping' })
    attachment.detach()
    expect(inputs).to.deep.equal([
      {
        kind: 'clientAttached',
        client,
        attachment: { timeoutMs: 5000, resume: undefined, lastZxidSeen: ZERO, identities: TRUSTED, embedded: true },
      },
      { kind: 'request', client, cxid: 1, request: { kind: 'ping' } },
      { kind: 'clientDetached', client },
    ])
  })

  it('rejects a request that cannot be encoded or does not fit into a message', async () => {
    const received: string[] = []
    const attachment = attach(received)
    inputs.length = 0
    attachment.send(1, { kind: 'delete', path: '/a', version: Number.NaN })
    attachment.send(2, { kind: 'sync', path: '/\ud800' })
    attachment.send(3, {
      kind: 'setAcl',
      path: '/a',
      acl: [{ perms: 2 ** 40, scheme: 'world', id: 'anyone' }],
      version: 0,
    })
    attachment.send(4, { kind: 'sync', path: `/${'a'.repeat(100_000)}` })
    attachment.send(5, undefined as never)
    await settled()
    expect(inputs).to.deep.equal([])
    expect(received.slice(1)).to.deep.equal([
      'failed 1 BAD_ARGUMENTS not-applied',
      'failed 2 BAD_ARGUMENTS not-applied',
      'failed 3 INVALID_ACL not-applied',
      'failed 4 DATA_TOO_LARGE not-applied',
      'failed 5 BAD_ARGUMENTS not-applied',
    ])
  })

  it('verifies an auth request, and queues its identities in order with the other requests', () => {
    const attachment = channels.channel({ identities: [] }).attach(sound, {} as never)
    inputs.length = 0
    const auth = bytes('alice:secret')
    attachment.send(1, { kind: 'ping' })
    attachment.send(2, { kind: 'auth', scheme: 'digest', auth })
    attachment.send(3, { kind: 'ping' })
    const identities = [{ scheme: 'digest', id: digestOf('alice:secret') }]
    expect(inputs.map(input => input.kind === 'request' && input.request)).to.deep.equal([
      { kind: 'ping' },
      { kind: 'authenticated', identities },
      { kind: 'ping' },
    ])
    expect(JSON.stringify(inputs)).to.not.include('secret')
    expect([...auth].some(byte => byte !== 0)).to.equal(false)
  })

  it('detaches a client whose authentication fails, and ignores its further requests', async () => {
    const received: string[] = []
    const attachment = attach(received)
    inputs.length = 0
    attachment.send(1, { kind: 'auth', scheme: 'kerberos', auth: bytes('x') })
    attachment.send(2, { kind: 'ping' })
    attachment.send(3, { kind: 'auth', scheme: 'digest', auth: bytes('x') })
    await settled()
    expect(received.slice(1)).to.deep.equal(['failed 1 AUTH_FAILED not-applied', 'detached AUTH_FAILED'])
    expect(inputs).to.deep.equal([{ kind: 'clientDetached', client }])
    attachment.detach()
    expect(inputs).to.have.lengthOf(1)
  })

  it('does not let a client assert its own identities', async () => {
    const received: string[] = []
    const attachment = attach(received)
    inputs.length = 0
    attachment.send(1, { kind: 'authenticated', identities: TRUSTED })
    attachment.send(2, { kind: 'auth', scheme: 'digest', auth: 'alice:secret' as never })
    await settled()
    expect(received.slice(1, 3)).to.deep.equal([
      'failed 1 BAD_ARGUMENTS not-applied',
      'failed 2 AUTH_FAILED not-applied',
    ])
    expect(inputs).to.deep.equal([{ kind: 'clientDetached', client }])
  })

  it('R2: gives one attachment a bounded number of identities', async () => {
    const received: string[] = []
    const attachment = attach(received)
    const auth = (name: string) => ({ kind: 'auth', scheme: 'digest', auth: bytes(name) }) as const
    // The attachment is trusted, which counts as one identity.
    for (let cxid = 1; cxid <= 64; cxid++) attachment.send(cxid, auth(`u${cxid}`))
    attachment.send(65, auth('u1'))
    for (let cxid = 1; cxid <= 65; cxid++) channels.perform(reply(cxid))
    await settled()
    expect(received.filter(each => !each.startsWith('reply'))).to.deep.equal([
      'serving false',
      'failed 64 IDENTITY_LIMIT not-applied',
    ])
    const proved = inputs.map(each =>
      each.kind === 'request' && each.request.kind === 'authenticated' ? each.request.identities.length : 0,
    )
    expect(proved.reduce((sum, each) => sum + each)).to.equal(64)
    expect(warnings).to.have.lengthOf(1)
  })

  it('does not count an identity that the full inbox has refused', async () => {
    const received: string[] = []
    const attachment = attach(received)
    room = false
    for (let cxid = 1; cxid <= 100; cxid++)
      attachment.send(cxid, { kind: 'auth', scheme: 'digest', auth: bytes(`u${cxid}`) })
    room = true
    attachment.send(101, { kind: 'auth', scheme: 'digest', auth: bytes('u101') })
    channels.perform(reply(101))
    await settled()
    expect(received.at(-2)).to.equal('failed 100 OVERLOADED not-applied')
    expect(received.at(-1)).to.equal('reply 101')
  })

  it('counts a repeated identity once', async () => {
    const received: string[] = []
    const attachment = attach(received)
    for (let at = 0; at < 1000; at++)
      attachment.send(at, { kind: 'auth', scheme: 'digest', auth: bytes('alice:secret') })
    await settled()
    expect(received.filter(each => each.startsWith('detached'))).to.deep.equal([])
  })

  it('R2: bounds the length of identities and checks their shape, whatever a scheme returns', async () => {
    const odd = (identities: unknown): AuthScheme => ({
      ...x509Scheme,
      name: 'odd',
      authenticate: () => identities as never,
    })
    const cases: Array<[unknown, string]> = [
      [[{ scheme: 'odd', id: 'x'.repeat(20_000) }], 'failed 1 IDENTITY_LIMIT not-applied'],
      [[{ scheme: 'odd', id: '\ud800' }], 'detached AUTH_FAILED'],
      ['x', 'detached AUTH_FAILED'],
      [[{}], 'detached AUTH_FAILED'],
    ]
    for (const [identities, last] of cases) {
      channels = new LocalChannels({ ...dependencies, authenticator: new Authenticator([odd(identities)]) })
      const received: string[] = []
      attach(received).send(1, { kind: 'auth', scheme: 'odd', auth: bytes('x') })
      channels.perform(reply(1))
      await settled()
      expect(received.at(-1), JSON.stringify(identities).slice(0, 40)).to.equal(last)
    }
  })

  it('identifies a remote client by its address', () => {
    channels.channel({ address: '::ffff:10.0.0.1', embedded: false }).attach(sound, {} as never)
    const input = inputs.at(-1)!
    expect(input.kind === 'clientAttached' && input.attachment.identities).to.deep.equal([
      { scheme: 'ip', id: '10.0.0.1' },
    ])
  })

  it('refuses an unauthenticated remote client if enforceAuthSchemes is set', async () => {
    channels = new LocalChannels({ ...dependencies, enforceAuthSchemes: ['digest'] })
    const received: string[] = []
    const receiver = {
      failed: (cxid: number, code: string) => received.push(`failed ${cxid} ${code}`),
      detached: (code: string) => received.push(`detached ${code}`),
      serving: () => undefined,
    } as unknown as ChannelReceiver
    const outside = channels.channel({ address: '10.0.0.1', embedded: false })
    const [first, second] = [outside.attach(sound, receiver), outside.attach(sound, receiver)]
    const [pings, closes] = [outside.attach(sound, receiver), outside.attach(sound, receiver)]
    const inside = channels.channel().attach(sound, receiver)
    inputs.length = 0
    pings.send(1, { kind: 'ping' })
    closes.send(1, { kind: 'closeSession' })
    first.send(2, { kind: 'auth', scheme: 'ip', auth: bytes('') })
    first.send(3, { kind: 'sync', path: '/' })
    second.send(1, { kind: 'auth', scheme: 'digest', auth: bytes('a:b') })
    second.send(2, { kind: 'sync', path: '/' })
    inside.send(1, { kind: 'sync', path: '/' })
    await settled()
    const taken = inputs.map(input => (input.kind === 'request' ? `${input.client} ${input.request.kind}` : input.kind))
    expect(taken).to.deep.equal([
      'clientDetached',
      'clientDetached',
      '1 authenticated',
      'clientDetached',
      '2 authenticated',
      '2 sync',
      '5 sync',
    ])
    const code = 'SESSION_CLOSED_REQUIRE_SASL_AUTH'
    expect(received.filter(each => each !== `detached ${code}`).sort()).to.deep.equal([
      `failed 1 ${code}`,
      `failed 1 ${code}`,
      `failed 3 ${code}`,
    ])
    expect(received).to.have.length(6)
  })

  it('refuses to attach with a timeout or a session that cannot be encoded', () => {
    const password = new Uint8Array(16)
    for (const wrong of [
      { timeoutMs: Number.NaN },
      { timeoutMs: 0.5 },
      { timeoutMs: '5000' },
      { lastZxidSeen: undefined },
      { lastZxidSeen: { epoch: 1, counter: -1 } },
      { resume: { session: 'x', password } },
      { resume: { session: '0'.repeat(16), password: 'secret' } },
    ])
      expect(() => channels.channel().attach({ ...sound, ...wrong } as never, {} as never))
        .to.throw()
        .with.property('code', 'BAD_ARGUMENTS')
    expect(inputs).to.deep.equal([])
  })

  it('never calls a receiver synchronously from the call that delivers the effect', async () => {
    const received: string[] = []
    attach(received)
    channels.perform(reply(1))
    expect(received).to.deep.equal([])
    await settled()
    expect(received).to.deep.equal(['serving false', 'reply 1'])
  })

  it('W1: shows an awaited answer before a later event, however many steps the await takes', async () => {
    const received: string[] = []
    let answered = (): void => {}
    const answer = new Promise<void>(resolve => {
      answered = resolve
    })
    attach(received, { reply: () => answered() })
    const deep = async (depth: number): Promise<void> => (depth === 0 ? answer : deep(depth - 1))
    const application = (async () => {
      await deep(20)
      received.push('the application saw the answer')
    })()
    channels.perform(reply(1))
    channels.perform(notify('/a'))
    channels.perform(notify('/b'))
    await application
    await settled()
    expect(received).to.deep.equal(['serving false', 'the application saw the answer', 'event /a', 'event /b'])
  })

  it('W1: does so also when the event arises while the answer is being awaited', async () => {
    const received: string[] = []
    let answered = (): void => {}
    const answer = new Promise<void>(resolve => {
      answered = resolve
    })
    attach(received, {
      reply: () => {
        answered()
        queueMicrotask(() => channels.perform(notify('/a')))
      },
    })
    const application = (async () => {
      await answer
      for (let step = 0; step < 20; step++) await undefined
      received.push('the application saw the answer')
    })()
    channels.perform(reply(1))
    await application
    await settled()
    expect(received).to.deep.equal(['serving false', 'the application saw the answer', 'event /a'])
  })

  it('W1: runs the microtasks that an event triggers before the next answer', async () => {
    const received: string[] = []
    attach(received, {
      event: event => {
        void (async () => {
          for (let step = 0; step < 10; step++) await undefined
          received.push(`the application saw ${event.path}`)
        })()
      },
    })
    channels.perform(notify('/a'))
    channels.perform(reply(1))
    await settled()
    expect(received).to.deep.equal(['serving false', 'the application saw /a', 'reply 1'])
  })

  it('keeps the order of mixed answers and events', async () => {
    const received: string[] = []
    attach(received)
    for (let n = 1; n <= 100; n++) channels.perform(n % 7 === 0 ? notify(`/${n}`) : reply(n))
    await settled()
    expect(received.slice(1)).to.deep.equal(
      Array.from({ length: 100 }, (_, n) => ((n + 1) % 7 === 0 ? `event /${n + 1}` : `reply ${n + 1}`)),
    )
  })

  it('delivers nothing after detached or detach', async () => {
    const received: string[] = []
    attach(received)
    channels.perform({ kind: 'detachClient', client, code: 'CONNECTION_LOSS' })
    channels.perform(reply(1))
    await settled()
    expect(received).to.deep.equal(['serving false', 'detached CONNECTION_LOSS'])
    const other: string[] = []
    const attachment = attach(other)
    attachment.detach()
    await settled()
    expect(other).to.deep.equal([])
  })

  it('R2: fails a request with OVERLOADED when the inbox is full', async () => {
    const received: string[] = []
    const attachment = attach(received)
    room = false
    attachment.send(1, { kind: 'ping' })
    await settled()
    expect(received).to.deep.equal(['serving false', 'failed 1 OVERLOADED not-applied'])
  })

  it('R1: detaches only the client whose receiver throws', async () => {
    const received: string[] = []
    attach([], {
      reply: () => {
        throw new Error('a bug of the application')
      },
    })
    attach(received)
    channels.perform(reply(1))
    channels.perform({ ...reply(1), client: 2 as ClientId })
    await settled()
    expect(errors).to.have.length(1)
    expect(inputs.at(-1)).to.deep.equal({ kind: 'clientDetached', client })
    expect(received).to.deep.equal(['serving false', 'reply 1'])
  })

  it('notifies all clients when the peer has stopped, including later ones', async () => {
    const received: string[] = []
    attach(received)
    channels.serving(true)
    channels.close('CLOSED')
    const late: string[] = []
    attach(late)
    await settled()
    expect(received).to.deep.equal(['serving false', 'serving true', 'serving false', 'detached CLOSED'])
    expect(late).to.deep.equal(['detached CLOSED'])
    expect(channels.size).to.equal(0)
  })
})
