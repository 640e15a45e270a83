import { expect } from 'chai'
import type { ChannelReceiver } from '../../../lib/client/channel/channel.ts'
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import { Replica } from '../../../lib/core/replica.ts'
import { openHost } from '../../../lib/host/open-peer.ts'
import { type PeerOptions, resolvePeerOptions } from '../../../lib/host/options/peer-options.ts'
import { OpenedPeer } from '../../../lib/host/peer.ts'
import type { PeerHost } from '../../../lib/host/peer-host.ts'
import { LocalPeer } from '../../../lib/host/running-peer.ts'
import type { SteppedCore } from '../../../lib/host/stepped-core.ts'
import { hasCode, ZooKeeperError } from '../../../lib/model/errors.ts'
import { failedCause } from '../../../lib/model/health-causes.ts'
import type { LinkId, OperationNumber, PeerId, SessionId } from '../../../lib/model/ids.ts'
import { InvariantViolation } from '../../../lib/model/invariant.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import type { Transport } from '../../../lib/platform/transport/transport.ts'
import { MemoryStorage } from '../../../lib/storage/memory/memory-storage.ts'
import { until } from '../../../lib/testing/compliance/until.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { lookingStatus } from '../core/peer-statuses.ts'

/** A scripted core. It checks that it is never re-entered. */
class ScriptedCore implements SteppedCore {
  readonly counts = { clients: 0, watches: 0, outstanding: 0, localSessions: 0 }
  readonly leadership = undefined
  liveness = () => new Map()
  watched = () => []
  heldUntil = () => undefined
  lookUp = () => undefined
  readonly marks = []
  readonly commitPoint = ZERO
  readonly log = { base: ZERO, ranges: [] }
  readonly inputs: Input[] = []
  readonly replica = Replica.empty()
  serving = false
  react: (input: Input) => readonly Effect[] = () => []
  #stepping = false

  get status(): PeerStatus {
    const leading = { role: 'leading', phase: 'broadcast', leader: lookingStatus.peer } as const
    return { ...lookingStatus, ...leading, serving: this.serving }
  }

  step(input: Input): readonly Effect[] {
    expect(this.#stepping, 're-entered').to.equal(false)
    this.#stepping = true
    this.inputs.push(input)
    try {
      return this.react(input)
    } finally {
      this.#stepping = false
    }
  }

  get kinds(): string[] {
    return this.inputs.map(({ kind }) => kind)
  }
}

const stop: Effect = { kind: 'stop', error: undefined }
const saveEpochs = (op: number): Effect => ({
  kind: 'saveEpochs',
  op: op as OperationNumber,
  epochs: { accepted: op, current: op },
})

describe('peer host', () => {
  let core: ScriptedCore
  let clock: VirtualClock
  let storage: MemoryStorage
  let storageClosed: number
  let host: PeerHost | undefined
  beforeEach(() => {
    core = new ScriptedCore()
    clock = new VirtualClock()
    storage = new MemoryStorage({ ensemble: 'vivarium', peer: 1 as PeerId })
    storageClosed = 0
    const close = storage.close.bind(storage)
    storage.close = () => {
      storageClosed++
      return close()
    }
    host = undefined
  })
  afterEach(async () => {
    if (host !== undefined && !host.lifecycle.ended) {
      core.react = input => (input.kind === 'close' ? [stop] : [])
      await host.close()
    }
    expect(clock.pending, 'timers left').to.equal(0)
  })

  const resolve = (more: Partial<PeerOptions> = {}) => resolvePeerOptions({ id: 1, storage, clock, ...more })
  const open = async (more: Partial<PeerOptions> = {}): Promise<PeerHost> => {
    host = await openHost(resolve(more), storage, () => core)
    return host
  }
  const attach = (reported: string[], more: Partial<ChannelReceiver> = {}) =>
    host!.parts.channels.channel().attach(
      { timeoutMs: 1000, resume: undefined, lastZxidSeen: ZERO },
      {
        attached() {},
        reply: cxid => reported.push(`reply ${cxid}`),
        failed: cxid => reported.push(`failed ${cxid}`),
        event() {},
        serving() {},
        detached: code => reported.push(`detached ${code}`),
        ...more,
      },
    )

  it('begins with a tick, steps inputs in order and performs the effects of one before the next', async () => {
    const order: string[] = []
    core.react = input => {
      order.push(`step ${input.kind}`)
      return [{ kind: 'report', level: 'info', message: `effect of ${input.kind}` }]
    }
    const note = (message: string) => order.push(message)
    await open({ logger: { debug() {}, info: note, warn() {}, error() {} } })
    attach([]).send(1, { kind: 'ping' })
    host!.push({ kind: 'checkpointDue' })
    await settled()
    const kinds = ['tick', 'clientAttached', 'request', 'checkpointDue']
    expect(order).to.deep.equal(kinds.flatMap(kind => [`step ${kind}`, `effect of ${kind}`]))
  })

  it('never re-enters the core, whatever a logger, a subscriber or a client does', async () => {
    const again = () => host?.push({ kind: 'checkpointDue' })
    core.react = input =>
      input.kind === 'checkpointDue'
        ? []
        : [
            { kind: 'report', level: 'warn', message: 'x' },
            { kind: 'statusChanged', status: core.status },
          ]
    await open({ logger: { debug: again, info: again, warn: again, error: again } })
    const peer = new OpenedPeer(new LocalPeer(host!, resolve()), resolve())
    const subscription = peer.status$.subscribe(again)
    const attachment = attach([], { reply: again })
    attachment.send(1, { kind: 'ping' })
    await settled()
    expect(core.kinds.filter(kind => kind === 'checkpointDue').length).to.be.above(2)
    subscription.unsubscribe()
  })

  it('wakes the core at the requested time, and not before', async () => {
    core.react = input => (input.kind === 'tick' && core.inputs.length === 1 ? [{ kind: 'wakeAt', at: 500 }] : [])
    await open()
    await settled()
    clock.advanceSync(499)
    await settled()
    expect(core.kinds).to.deep.equal(['tick'])
    clock.advanceSync(1)
    await settled()
    expect(core.kinds).to.deep.equal(['tick', 'tick'])
  })

  it('yields to the event loop during an endless series of batches', async () => {
    let op = 0
    core.react = input => (input.kind === 'tick' || input.kind === 'epochsSaved' ? [saveEpochs(++op)] : [])
    await open()
    const before = op
    await settled()
    await settled()
    expect(op - before).to.be.within(1, 1000)
    core.react = () => []
  })

  for (const error of [new InvariantViolation('the sky fell'), new TypeError('x is not a function')]) {
    it(`fails with INTERNAL when a step throws ${error.name}: notifies clients, closes the store, stops`, async () => {
      await open()
      const peer = new OpenedPeer(new LocalPeer(host!, resolve()), resolve())
      const reported: string[] = []
      attach(reported).send(1, { kind: 'ping' })
      await settled()
      core.react = () => {
        throw error
      }
      host!.push({ kind: 'checkpointDue' })
      host!.push({ kind: 'checkpointDue' })
      await until('let go', () => storageClosed === 1)
      await settled()
      const { state, error: failure } = peer.status
      expect(state).to.equal('failed')
      expect(failure).to.include({ code: 'INTERNAL', cause: error })
      expect(reported).to.deep.equal(['detached CLOSED'])
      const steps = core.inputs.length
      host!.push({ kind: 'tick' })
      await settled()
      expect(core.inputs.length).to.equal(steps)
      expect(peer.health()).to.deep.equal({
        safeToStop: true,
        ok: false,
        reasons: [`failed: ${failure!.message}`],
        causes: [failedCause('peer-failed', failure!.message)],
      })
      expect(hasCode(await peer.client().catch((reason: unknown) => reason), 'INTERNAL')).to.equal(true)
      expect(hasCode(await peer.serving().catch((reason: unknown) => reason), 'INTERNAL')).to.equal(true)
      await peer.close()
      expect(storageClosed).to.equal(1)
    })
  }

  it('D2: reports a failed write to the core, and stops when the core does', async () => {
    storage.saveEpochs = async () => {
      throw new ZooKeeperError('STORAGE_LOW', 'full')
    }
    core.react = input => {
      if (input.kind === 'tick') return [saveEpochs(1), saveEpochs(2)]
      if (input.kind === 'storageFailed') return [{ kind: 'stop', error: { code: input.code, message: input.reason } }]
      return []
    }
    await open()
    await until('let go', () => storageClosed === 1)
    expect(core.kinds).to.deep.equal(['tick', 'storageFailed'])
    expect(host!.lifecycle.error?.code).to.equal('STORAGE_LOW')
  })

  it('closes when the core has stopped: gracefully, once, the same promise for all', async () => {
    await open()
    const reported: string[] = []
    attach(reported)
    await settled()
    let release = () => {}
    core.react = input => (input.kind === 'tick' ? [stop] : [])
    const closed = host!.close()
    release = () => host!.push({ kind: 'tick' })
    expect(host!.close()).to.equal(closed)
    await settled()
    expect(host!.lifecycle.state).to.equal('closing')
    expect(storageClosed).to.equal(0)
    release()
    await closed
    expect(host!.lifecycle.state).to.equal('closed')
    expect(reported).to.deep.equal(['detached CLOSED'])
    expect(storageClosed).to.equal(1)
  })

  it('performs no effect after stop, and leaves no alarm', async () => {
    const noted: string[] = []
    await open({ logger: { debug() {}, info: message => noted.push(message), warn() {}, error() {} } })
    const report = (message: string): Effect => ({ kind: 'report', level: 'info', message })
    core.react = () => [{ kind: 'wakeAt', at: 10_000 }, report('before'), stop, report('behind')]
    await host!.close()
    expect(noted).to.deep.equal(['closing: this peer stops serving', 'before'])
    expect(clock.pending).to.equal(0)
  })

  describe('with a link', () => {
    let other: PeerHost
    let otherCore: ScriptedCore
    let link: LinkId
    let otherLink: LinkId
    beforeEach(async () => {
      const network = memoryNetwork()
      const members = { 1: 'memory://1', 2: 'memory://2' }
      otherCore = new ScriptedCore()
      const otherStorage = new MemoryStorage({ ensemble: 'vivarium', peer: 2 as PeerId })
      const otherOptions = { id: 2, members, storage: otherStorage, transport: memory({ network, name: '2' }), clock }
      await open({ members, transport: memory({ network, name: '1' }) })
      other = await openHost(resolvePeerOptions(otherOptions), otherStorage, () => otherCore)
      await until('linked', () => {
        clock.advanceSync(1)
        return core.kinds.includes('linked') && otherCore.kinds.includes('linked')
      })
      const linkOf = ({ inputs }: ScriptedCore) =>
        inputs.flatMap(input => (input.kind === 'linked' ? [input.link] : []))[0]!
      link = linkOf(core)
      otherLink = linkOf(otherCore)
    })
    afterEach(async () => {
      otherCore.react = input => (input.kind === 'close' ? [stop] : [])
      await other.close()
    })
    /** Makes the core emit these effects by itself. */
    const say = (speaker: PeerHost, speakingCore: ScriptedCore, ...effects: Effect[]): void => {
      const { react } = speakingCore
      speakingCore.react = () => {
        speakingCore.react = react
        return effects
      }
      speaker.push({ kind: 'checkpointDue' })
    }

    it('aborts an incoming snapshot when the link closes', async () => {
      const begin = { kind: 'snapshotBegin', zxid: ZERO, time: 0, digest: { high: 0, low: 0 } } as const
      core.react = input =>
        input.kind === 'message'
          ? [{ kind: 'installSnapshot', op: 1 as OperationNumber, link, begin }, saveEpochs(2)]
          : []
      say(other, otherCore, { kind: 'send', link: otherLink, message: begin })
      await until('begun', () => core.kinds.includes('message'))
      await settled()
      expect(core.kinds).to.not.include('epochsSaved')
      say(other, otherCore, { kind: 'disconnect', link: otherLink, reason: 'a test' })
      await until('aborted, and the log goes on', () => core.kinds.includes('epochsSaved'))
      expect(core.inputs).to.deep.include({ kind: 'snapshotAborted', op: 1 })
    })

    it('reports nothing for an outgoing stream that the close of the link interrupts', async () => {
      const proposal: Proposal = {
        zxid: zxid(1, 1),
        previous: ZERO,
        session: '0000000000000001' as SessionId,
        cxid: 1,
        time: 0,
        txn: { kind: 'error', code: 'NO_NODE' },
      }
      say(host!, core, { kind: 'sendHistory', link, after: ZERO, upTo: zxid(1, 1), as: 'proposal' })
      await settled()
      say(host!, core, { kind: 'disconnect', link, reason: 'a test' })
      await until('unlinked', () => core.kinds.includes('unlinked'))
      say(host!, core, { kind: 'append', op: 1 as OperationNumber, proposals: [proposal] })
      await until('logged', () => core.kinds.includes('logged'))
      for (let turn = 0; turn < 5; turn++) await settled()
      expect(core.kinds).to.not.include('syncStreamEnded')
    })
  })

  it('R3: forces a close that takes too long', async () => {
    await open({ closeTimeoutMs: 700 })
    const closed = host!.close()
    await settled()
    clock.advanceSync(699)
    await settled()
    expect(storageClosed).to.equal(0)
    clock.advanceSync(1)
    await closed
    expect(storageClosed).to.equal(1)
  })

  it('releases everything when it cannot listen', async () => {
    let transportClosed = 0
    const transport: Transport = {
      address: 'memory://1',
      understands: () => true,
      listen: async () => {
        throw new ZooKeeperError('PORT_IN_USE', 'taken')
      },
      dial: () => new Promise(() => {}),
      close: async () => {
        transportClosed++
      },
    }
    const error = await open({ transport }).catch((reason: unknown) => reason)
    expect(hasCode(error, 'PORT_IN_USE')).to.equal(true)
    expect(storageClosed).to.equal(1)
    expect(transportClosed).to.be.above(0)
  })

  it('releases everything when the store cannot be opened or belongs to another peer', async () => {
    const error = await open({ ensemble: 'other' }).catch((reason: unknown) => reason)
    expect(hasCode(error, 'ENSEMBLE_MISMATCH')).to.equal(true)
    expect(storageClosed).to.equal(1)
  })

  for (const [freeMiB, isDue] of [
    [2048, false],
    [1000, true],
  ] as const)
    it(`${isDue ? 'requests' : 'delays'} a checkpoint of overwritten data with ${freeMiB} MiB free`, async () => {
      const MIB = 1024 * 1024
      Object.assign(storage, { freeBytes: async () => freeMiB * MIB })
      const { checkpointer } = (await open()).parts
      for (let n = 1; n <= 17; n++) core.replica.tree.setData('/', new Uint8Array(MIB), n, zxid(1, n), 0)
      storage.logBytesSinceCheckpoint = () => 17 * MIB
      checkpointer.review()
      await settled()
      expect(core.kinds.includes('checkpointDue')).to.equal(isDue)
    })

  it('serving() waits, and ends by its timeout or its signal', async () => {
    await open()
    const peer = new OpenedPeer(new LocalPeer(host!, resolve()), resolve())
    const codeOf = (promise: Promise<void>) =>
      promise.then(
        () => 'serving',
        (error: { code: string }) => error.code,
      )
    const abort = new AbortController()
    const [bySignal, byTime, byEvent] = [
      codeOf(peer.serving({ signal: abort.signal })),
      codeOf(peer.serving({ timeout: 100 })),
      codeOf(peer.serving({ timeout: 1000 })),
    ]
    abort.abort()
    expect(await bySignal).to.equal('ABORTED')
    clock.advanceSync(100)
    expect(await byTime).to.equal('OPERATION_TIMEOUT')
    core.serving = true
    core.react = input => (input.kind === 'checkpointDue' ? [{ kind: 'statusChanged', status: core.status }] : [])
    host!.push({ kind: 'checkpointDue' })
    expect(await byEvent).to.equal('serving')
    expect(await codeOf(peer.serving({ signal: abort.signal }))).to.equal('ABORTED')
  })
})
