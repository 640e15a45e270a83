import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.ts'
import { APPEND_CHECK_MS, DirectoryWatch } from '../../../../lib/host/log/directory-watch.ts'
import { type LogStorage, WatchedLog } from '../../../../lib/host/log/watched-log.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { StepTxn, Txn } from '../../../../lib/model/messages/txn.ts'
import { DISK_POLL_MS, LEARNER_GRACE_MS } from '../../../../lib/model/timing.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { changes, codeOf, proposal } from '../../../../lib/testing/compliance/storage-values.ts'
import { loggerWith } from '../../../support/peers/loggers.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

const at = (counter: number) => (counter === 0 ? ZERO : zxid(1, counter))
const set = { kind: 'setData', path: '/a', data: null, version: 1, replaces: ZERO } as const
const deleted = { kind: 'delete', path: '/a', replaces: ZERO } as const
const EPOCHS = { accepted: 1, current: 1 }

class World {
  readonly clock = new VirtualClock()
  readonly inputs: Input[] = []
  readonly checks: string[] = []
  readonly core = { status: { role: 'leading' } }
  missing: string | Error | undefined
  /** A check waits for this. */
  pool: Promise<void> | undefined
  isBroken = false
  stored = 0
  #count = 0
  readonly watch = new DirectoryWatch({
    ...{ clock: this.clock, logger: loggerWith(), input: input => void this.inputs.push(input), changed() {} },
    storage: {
      findMissing: async files => {
        this.checks.push(files)
        await this.pool
        if (this.missing instanceof Error) throw this.missing
        return this.missing
      },
    },
  })
  readonly #call = async <T>(result: T): Promise<T> => {
    if (this.isBroken) throw new ZooKeeperError('STORAGE_FAILED', 'no such file')
    return result
  }
  readonly #storage: LogStorage = {
    append: () => this.#call(undefined).then(() => void this.stored++),
    truncate: () => this.#call(undefined),
    saveEpochs: () => this.#call(undefined),
    checkpoint: () => this.#call({ base: at(1) }),
    logBytesSinceCheckpoint: () => 7,
  }
  readonly log = new WatchedLog(this.#storage, this.watch, this.core as never)

  append(txn?: Txn): Promise<string> {
    const entry = proposal(at(this.#count + 1), at(this.#count++))
    return codeOf(this.log.append([txn === undefined ? entry : { ...entry, txn }]))
  }

  /** Returns the function that lets the checks go on. */
  holdChecks(): () => void {
    let release = () => {}
    this.pool = new Promise(resolve => {
      release = resolve
    })
    return release
  }
}

describe('D16: the log of a peer whose directory may go missing', () => {
  let world: World
  beforeEach(() => {
    world = new World()
  })

  it('checks one file for an append, at most once in the window, and all files at each third poll', async () => {
    world.watch.start()
    for (const ms of [0, APPEND_CHECK_MS - 1, 1]) {
      world.clock.advanceSync(ms)
      await world.append()
    }
    for (let n = 0; n < 3; n++) {
      world.clock.advanceSync(DISK_POLL_MS)
      await settled()
    }
    world.watch.stop()
    expect([world.checks, world.clock.pending]).to.deep.equal([['log', 'log', 'log', 'log', 'all'], 0])
  })

  for (const isPolling of [false, true])
    it(`writes beside the check, and completes after it${isPolling ? ', also during a poll' : ''}`, async () => {
      world.missing = 'mark is missing'
      const release = world.holdChecks()
      if (isPolling) void world.watch.check('log')
      const told = world.append().then(() => [...world.inputs])
      await settled()
      expect(world.stored).to.equal(1)
      release()
      expect(await told).to.deep.equal([{ kind: 'storageMissing', missing: true }])
    })

  it('checks all files before a checkpoint, which could damage a directory that has replaced its own', async () => {
    const release = world.holdChecks()
    let isWritten = false
    const written = world.log.checkpoint(undefined as never).then(() => (isWritten = true))
    await settled()
    expect([world.checks, isWritten]).to.deep.equal([['all'], false])
    release()
    await written
  })

  it('keeps its state if a check fails, and asks for no checkpoint while files are missing', async () => {
    for (const [found, count, bytes] of [
      ['mark is missing', 1, 0],
      [new Error('EMFILE'), 1, 0],
      [undefined, 2, 7],
      [new Error('EMFILE'), 2, 7],
    ] as const) {
      world.missing = found
      await world.watch.check()
      expect([world.inputs.length, world.log.logBytesSinceCheckpoint()]).to.deep.equal([count, bytes])
    }
  })

  it('D2: passes on each failure while no file is missing', async () => {
    world.isBroken = true
    const { log } = world
    const calls = [log.checkpoint(changes(ZERO, [])), log.saveEpochs(EPOCHS), log.truncate(ZERO)]
    expect([await world.append(), ...(await Promise.all(calls.map(codeOf)))]).to.deep.equal(
      Array(4).fill('STORAGE_FAILED'),
    )
    expect(world.inputs).to.deep.equal([])
  })

  it('reports a failure before it drops an append, and never drops an epoch or a truncation', async () => {
    const { log, inputs } = world
    world.missing = 'mark is missing'
    world.isBroken = true
    expect(await world.append()).to.equal('resolved')
    expect(inputs.map(({ kind }) => kind)).to.deep.equal(['storageMissing', 'storageFailed'])
    world.missing = undefined
    await world.watch.check()
    expect(await world.append()).to.equal('resolved')
    expect(await log.checkpoint(changes(at(2), []))).to.deep.equal({ base: ZERO })
    for (const call of [() => log.truncate(at(1)), () => log.saveEpochs(EPOCHS)])
      expect(await call().then(String, String)).to.include('deleted or moved: mark is missing')
    expect(inputs).to.have.length(2)
  })

  it('lets a learner acknowledge new data only within the grace, and all that such a leader proposes', async () => {
    world.missing = 'mark is missing'
    world.core.status.role = 'following'
    await world.watch.check()
    world.clock.advanceSync(LEARNER_GRACE_MS - 1)
    expect(await world.append(set)).to.equal('resolved')
    world.clock.advanceSync(1)
    const multi = (...steps: StepTxn[]): Txn => ({ kind: 'multi', steps })
    const other = { ...deleted, path: '/b' }
    const error = { kind: 'error', code: 'NO_NODE' } as const
    for (const txn of [deleted, multi(deleted, other), multi(set, deleted), error, multi(error, error)])
      expect(await world.append(txn)).to.equal('resolved')
    const withData = { ...set, data: new Uint8Array(1) }
    for (const txn of [set, multi(set, other), multi(deleted, set), multi(withData, deleted)])
      expect(await world.append(txn)).to.equal('STORAGE_FAILED')
    world.core.status.role = 'leading'
    expect(await world.append(set)).to.equal('resolved')
  })
})
