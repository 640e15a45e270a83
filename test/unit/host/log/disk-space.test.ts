import { expect } from 'chai'
import type { Input } from '../../../../lib/core/input.ts'
import { DiskSpace } from '../../../../lib/host/log/disk-space.ts'
import { DISK_POLL_MS } from '../../../../lib/model/timing.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

describe('disk space', () => {
  let clock: VirtualClock
  let free: number | Error
  let looks: number
  let reclaims: number
  let inputs: Input[]
  let said: string[]
  let space: DiskSpace
  let volume: number | undefined
  const make = (freeBytesMin: number | undefined, hasDisk = true) =>
    new DiskSpace({
      freeBytes: hasDisk
        ? async () => {
            looks++
            if (free instanceof Error) throw free
            return free
          }
        : undefined,
      volumeBytes: volume === undefined ? undefined : async () => volume!,
      reclaimSpace: () => reclaims++,
      clock,
      logger: {
        debug() {},
        info: message => said.push(`info ${message}`),
        warn: message => said.push(`warn ${message}`),
        error: message => said.push(`error ${message}`),
      },
      input: input => inputs.push(input),
      changed() {},
      freeBytesMin,
    })
  const look = async () => {
    clock.advanceSync(DISK_POLL_MS)
    await settled()
  }
  beforeEach(() => {
    clock = new VirtualClock()
    free = 1000
    volume = undefined
    looks = 0
    reclaims = 0
    inputs = []
    said = []
    space = make(100)
  })
  afterEach(async () => {
    await space.stop()
    expect(clock.pending, 'timers left').to.equal(0)
  })

  it('asks the storage to free space for as long as the disk is low, and once after that', async () => {
    await space.start()
    const counts: number[] = []
    for (free of [1000, 99, 99, 1000, 1000]) counts.push(await look().then(() => reclaims))
    expect(counts).to.deep.equal([0, 1, 2, 3, 3])
  })

  it('D7: notifies the core once when space is low, even at the start', async () => {
    free = 99
    await space.start()
    await look()
    expect(inputs).to.deep.equal([{ kind: 'storageSpace', low: true }])
    expect([space.low, space.freeBytes, looks]).to.deep.equal([true, 99, 2])
    expect(said).to.deep.equal(['error the disk is low: writes are refused (STORAGE_LOW) until there is room again'])
  })

  it('reports nothing at or above the watermark', async () => {
    free = 100
    await space.start()
    await look()
    expect([inputs, said, space.low]).to.deep.equal([[], [], false])
  })

  it('recovers by itself, a tenth above the watermark', async () => {
    free = 50
    await space.start()
    for (free of [100, 109]) await look()
    expect(space.low).to.equal(true)
    free = 111
    await look()
    expect(inputs.at(-1)).to.deep.equal({ kind: 'storageSpace', low: false })
    free = 101
    await look()
    expect(space.low, 'between the two nothing changes').to.equal(false)
  })

  it('changes nothing while it cannot measure, logs that once, and keeps polling', async () => {
    free = 50
    await space.start()
    free = new Error('no such device')
    await look()
    await look()
    expect([space.low, looks, said.length]).to.deep.equal([true, 3, 2])
    free = 500
    await look()
    expect(space.low).to.equal(false)
  })

  it('D7: keeps a tenth of a small volume free by default, and 256 MiB of a large one', async () => {
    const MIB = 1024 ** 2
    for (const [size, least] of [
      [100 * MIB, 10 * MIB],
      [100 * 1024 * MIB, 256 * MIB],
      // A file system that does not report its size.
      [0, 0],
      [undefined, 256 * MIB],
    ] as const) {
      volume = size
      const byDefault = make(undefined)
      free = least
      await byDefault.start()
      expect([byDefault.low, byDefault.freeBytesMin], `a volume of ${size}`).to.deep.equal([false, least])
      free = Math.max(0, least - 1)
      await look()
      expect(byDefault.low, `a volume of ${size}`).to.equal(least > 0)
      if (size === 100 * MIB) {
        volume = 50 * MIB
        await look()
        expect(byDefault.low, 'by its new size').to.equal(false)
      }
      await byDefault.stop()
    }
  })

  it('never measures when the option is 0, or the store has no disk', async () => {
    free = 0
    for (const never of [make(0), make(100, false)]) {
      await never.start()
      await look()
      expect([never.low, never.freeBytes, looks]).to.deep.equal([false, undefined, 0])
      await never.stop()
    }
  })

  it('R3: reports nothing after it was stopped, not even a measurement in flight', async () => {
    await space.start()
    free = 1
    clock.advanceSync(DISK_POLL_MS)
    await space.stop()
    expect([inputs, space.low]).to.deep.equal([[], false])
  })
})
