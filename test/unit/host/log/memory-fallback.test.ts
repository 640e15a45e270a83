import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.js'
import { APPEND_CHECK_MS, DirectoryWatch } from '../../../../lib/host/log/directory-watch.js'
import { DISK_POLL_MS } from '../../../../lib/host/log/disk-space.js'
import {
  LEARNER_GRACE_MS,
  LOG_ENTRIES_MAX,
  type LogStorage,
  MemoryFallback,
} from '../../../../lib/host/log/memory-fallback.js'
import { ZooKeeperError } from '../../../../lib/model/errors.js'
import type { Txn } from '../../../../lib/model/messages/txn.js'
import { ZERO, zxid } from '../../../../lib/model/zxid.js'
import type { Storage } from '../../../../lib/storage/storage.js'
import { changes, codeOf, history, proposal } from '../../../../lib/testing/compliance/storage-values.js'
import { loggerWith } from '../../../support/peers/loggers.js'
import { settled, VirtualClock } from '../../../support/virtual-clock.js'

const at = (counter: number) => (counter === 0 ? ZERO : zxid(1, counter))
const set = { kind: 'setData', path: '/a', data: null, version: 1, replaces: ZERO } as const
const deleted = { kind: 'delete', path: '/a', replaces: ZERO } as Txn & { kind: 'delete' }

class World {
  readonly clock = new VirtualClock()
  readonly inputs: Input[] = []
  readonly checks: string[] = []
  readonly core = { replica: { zxid: ZERO }, status: { logged: ZERO, role: 'leading', serving: true } }
  missing: string | Error | undefined
  isBroken = false
  stored = 0
  #count = 0
  readonly #input = (input: Input) => void this.inputs.push(input)
  readonly watch = new DirectoryWatch({
    ...{ clock: this.clock, logger: loggerWith(), input: this.#input, changed() {} },
    storage: {
      findMissing: async files => {
        this.checks.push(files)
        if (this.missing !== undefined) await settled()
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
    installSnapshot: () => this.#call({} as never),
    readHistory: () => ({ [Symbol.asyncIterator]: () => ({ next: () => this.#call({ done: true, value: [] }) }) }),
    logBytesSinceCheckpoint: () => 7,
  }
  readonly fallback = new MemoryFallback({
    ...{ storage: this.#storage, watch: this.watch, clock: this.clock, input: this.#input },
    core: this.core as never,
  })

  append(txn?: Txn): Promise<string> {
    const entry = proposal(at(this.#count + 1), at(this.#count++))
    return codeOf(this.fallback.append([txn === undefined ? entry : { ...entry, txn }]))
  }

  read(after: number): Promise<number[]> {
    return history(this.fallback as unknown as Storage, at(after)).then(all => all.map(each => each.zxid.counter))
  }

  lose(): void {
    this.missing = 'mark is missing'
    this.isBroken = true
  }
}

describe('D16: the log of a peer whose directory may go missing', () => {
  let world: World
  beforeEach(() => {
    world = new World()
  })

  it('checks one file before an append, at most once in the window, and all files at each third poll', async () => {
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

  it('tells the core before the append completes, and keeps its state if a check fails', async () => {
    world.missing = 'mark is missing'
    await world.append()
    expect([world.inputs, world.stored]).to.deep.equal([[{ kind: 'storageMissing', missing: true }], 1])
    for (const [found, count] of [
      [new Error('EMFILE'), 1],
      [undefined, 2],
      [new Error('EMFILE'), 2],
    ] as const) {
      world.missing = found
      await world.watch.check()
      expect(world.inputs).to.have.length(count)
    }
  })

  it('D2: passes on each failure while no file is missing', async () => {
    world.isBroken = true
    const { fallback } = world
    const calls = [
      fallback.checkpoint(changes(ZERO, [])),
      fallback.saveEpochs({ accepted: 1, current: 1 }),
      world.read(0),
    ]
    expect([await world.append(), ...(await Promise.all(calls.map(codeOf)))]).to.deep.equal(
      Array(4).fill('STORAGE_FAILED'),
    )
  })

  it('continues in memory, asks for no checkpoint, and stops only at a truncation or a snapshot', async () => {
    const { fallback } = world
    await world.append()
    world.lose()
    expect([await world.append(), await world.append()]).to.deep.equal(['resolved', 'resolved'])
    expect([await world.read(1), await world.read(2)]).to.deep.equal([[2, 3], [3]])
    expect(await fallback.checkpoint(changes(at(3), []))).to.deep.equal({ base: ZERO })
    await fallback.saveEpochs({ accepted: 2, current: 2 })
    expect(fallback.logBytesSinceCheckpoint()).to.equal(0)
    for (const call of [() => fallback.truncate(at(2)), () => fallback.installSnapshot({} as never)])
      expect(await call().then(String, String)).to.include('deleted or moved: mark is missing')
  })

  it('lets the core send a snapshot in place of the unreadable log, once that is applied', async () => {
    await world.append()
    world.lose()
    await world.append()
    const lost = () => world.inputs.filter(({ kind }) => kind === 'historyLost')
    expect([await codeOf(world.read(0)), lost()]).to.deep.equal(['HISTORY_PURGED', []])
    world.core.status.serving = false
    expect(await codeOf(world.read(0))).to.equal('STORAGE_FAILED')
    world.core.replica.zxid = at(1)
    expect([await codeOf(world.read(0)), lost()]).to.deep.equal([
      'HISTORY_PURGED',
      [{ kind: 'historyLost', base: at(1) }],
    ])
  })

  it('bounds the log in memory, and keeps what is not applied', async () => {
    world.lose()
    for (let n = 0; n <= LOG_ENTRIES_MAX; n++) await world.append()
    expect(await world.read(0)).to.have.length(LOG_ENTRIES_MAX + 1)
    world.core.replica.zxid = at(LOG_ENTRIES_MAX)
    await world.append()
    expect(await codeOf(world.read(1))).to.equal('HISTORY_PURGED')
    expect(await world.read(LOG_ENTRIES_MAX)).to.have.length(2)
  })

  it('lets a learner acknowledge new data only within the grace, and all that such a leader proposes', async () => {
    world.missing = 'mark is missing'
    world.core.status.role = 'following'
    await world.watch.check()
    world.clock.advanceSync(LEARNER_GRACE_MS - 1)
    expect(await world.append(set)).to.equal('resolved')
    world.clock.advanceSync(1)
    const multi = (...steps: (typeof set | typeof deleted)[]): Txn => ({ kind: 'multi', steps })
    const other = { ...deleted, path: '/b' }
    for (const txn of [
      deleted,
      multi(deleted, other),
      multi(set, deleted),
      { kind: 'error', code: 'NO_NODE' } as const,
    ])
      expect(await world.append(txn)).to.equal('resolved')
    for (const txn of [set, multi(set, other), multi(deleted, set)])
      expect(await world.append(txn)).to.equal('STORAGE_FAILED')
    world.core.status.role = 'leading'
    expect(await world.append(set)).to.equal('resolved')
  })
})
