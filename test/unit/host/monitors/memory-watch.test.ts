import { expect } from 'chai'
import { MemoryWatch } from '../../../../lib/host/monitors/memory-watch.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { oldGenerationLimit } from '../../../../lib/platform/memory-gauge.ts'
import { FakeGauge } from '../../../support/peers/fake-gauge.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

async function watched(ownThread = true) {
  const clock = new VirtualClock()
  const gauge = new FakeGauge()
  const events: string[] = []
  const tree = { percent: 0 }
  const watch = new MemoryWatch({
    clock,
    logger: silentLogger,
    ownThread,
    znodeCount: () => gauge.live,
    treeBytes: () => tree.percent * gauge.bytesPerPercent,
    input: input => events.push('level' in input ? input.level : input.kind),
    checkpoint: () => events.push('checkpoint'),
    announce() {},
    changed() {},
  })
  const { open, close } = watch.watching(gauge)
  await open()
  const stateWith = async (use: Partial<FakeGauge>, ms = 1000) => {
    Object.assign(gauge, use)
    await clock.advance(ms)
    await settled()
    return watch.refuses ? 'refuses' : watch.cause ? 'warns' : 'quiet'
  }
  /** The states after each pair of resident memory and tree, in percent of the container. */
  const statesInContainer = async (...pairs: [process: number, tree: number][]) => {
    const states: string[] = []
    for (const [process, percent] of pairs) {
      tree.percent = percent
      states.push(await stateWith({ process }))
    }
    return states
  }
  return { clock, gauge, tree, events, watch, close, stateWith, statesInContainer }
}

const groupOf = (bytes: number) => [{ record: new Uint8Array(bytes) }]

describe('memory watch', () => {
  it('D12: warns first, then refuses, and resumes with some room', async () => {
    const { stateWith, events } = await watched()
    const states: string[] = []
    for (const live of [59, 61, 76, 78, 73, 71, 30]) states.push(await stateWith({ live, kept: live }))
    expect(states).to.eql(['quiet', 'warns', 'warns', 'refuses', 'refuses', 'warns', 'quiet'])
    expect(events.slice(0, 2)).to.eql(['checkpoint', 'near'])
  })

  it('D12: takes no garbage for a full heap, even if a collection of V8 has left it', async () => {
    const { stateWith, events } = await watched()
    expect(await stateWith({ garbage: 80, kept: 85 })).to.equal('quiet')
    await stateWith({ garbage: 80, kept: 85, bytesPerPercent: 40e6 })
    expect(events).not.to.include('full')
  })

  it('D12: refuses on a small heap well below the share at which V8 ends a thread, and not for code alone', async () => {
    const statesAt = async (heapMiB: number, ...percents: number[]) => {
      const { stateWith } = await watched()
      const states: string[] = []
      for (const live of percents)
        states.push(await stateWith({ live, kept: live, bytesPerPercent: (heapMiB * 2 ** 20) / 100 }))
      return states
    }
    expect(await statesAt(32, 70, 71)).to.eql(['warns', 'refuses'])
    expect(await statesAt(24, 79, 81)).to.eql(['warns', 'refuses'])
    expect(await statesAt(4096, 79, 81)).to.eql(['warns', 'refuses'])
  })

  it('measures a heap near its limit after each group commit', async () => {
    const { stateWith, watch } = await watched()
    await stateWith({ live: 70, kept: 70 })
    await stateWith({ live: 81 }, 0)
    watch.logged(groupOf(100))
    expect(await stateWith({}, 0)).to.equal('refuses')
  })

  for (const ownThread of [true, false])
    it(`D13: refuses a large tree in a full container ${ownThread ? 'with' : 'without'} a thread`, async () => {
      const { statesInContainer, watch, tree, stateWith } = await watched(ownThread)
      expect(await statesInContainer([84, 60], [99, 12], [80, 26])).to.eql(['quiet', 'warns', 'quiet'])
      tree.percent = 30
      await stateWith({ process: 86 }, 20)
      watch.logged(groupOf(100))
      expect(watch.cause?.message).to.match(/are refused \(STORAGE_LOW\): 86 of 100 MiB, and the tree takes 30 MiB$/)
    })

  it('D13: takes a tree of a quarter of what a container has beyond 64 MiB', async () => {
    for (const [limitMiB, percent] of [
      [256, 18],
      [4096, 24],
    ] as const) {
      const { statesInContainer, gauge } = await watched()
      gauge.bytesPerPercent = (limitMiB * 2 ** 20) / 100
      expect(await statesInContainer([99, percent], [99, percent + 1])).to.eql(['warns', 'refuses'])
    }
  })

  it('D13: ends that refusal after deletes alone, and begins the next one below the former size', async () => {
    const { statesInContainer } = await watched()
    const states = await statesInContainer([86, 50], [86, 46], [86, 44], [86, 47], [86, 48], [86, 0])
    expect(states).to.eql(['refuses', 'refuses', 'warns', 'warns', 'refuses', 'warns'])
  })

  it('D13: ends that refusal when the application frees memory', async () => {
    const { statesInContainer } = await watched()
    const states = await statesInContainer([86, 50], [81, 50], [79, 50], [86, 30])
    expect(states).to.eql(['refuses', 'refuses', 'quiet', 'refuses'])
  })

  it('notices fast writes between two polls', async () => {
    const { stateWith, watch } = await watched()
    await stateWith({ live: 81 }, 20)
    watch.logged(groupOf(100_000))
    expect(await stateWith({}, 0)).to.equal('refuses')
  })

  it('measures ample memory between two polls only after 16 KiB of log, or after an entry of unknown size', async () => {
    const { stateWith, watch, gauge } = await watched()
    const measured: boolean[] = []
    for (const group of [groupOf(8000), groupOf(8000), groupOf(400), groupOf(400), [{}]]) {
      await stateWith({ process: gauge.process + 1 }, 20)
      watch.logged(group)
      measured.push(watch.resident!.used === gauge.resident().used)
    }
    expect(measured).to.eql([false, false, true, false, true])
  })

  it('leaves the garbage of a tree that does not grow to V8', async () => {
    const { stateWith, gauge } = await watched()
    for (let round = 0; round < 5; round++) await stateWith({ garbage: 75 })
    expect(gauge.collections).to.equal(1)
  })

  it('ends its warning soon after deletes, also if a checkpoint must first release their objects', async () => {
    const { stateWith, gauge, clock } = await watched()
    const collect = async () => {
      await new Promise<void>(resolve => clock.schedule(100, resolve))
      await FakeGauge.prototype.collect.call(gauge)
    }
    await stateWith({ live: 76, kept: 76, collect }, 10_000)
    expect(await stateWith({ live: 62, garbage: 14 }, 2000)).to.equal('warns')
    expect(await stateWith({ live: 58, garbage: 4 }, 7000)).to.equal('quiet')
    await stateWith({ live: 70, kept: 70 }, 30_000)
    expect(gauge.collections).to.equal(3)
  })

  it('does not warn of code alone in a tiny heap, but still before it refuses', async () => {
    const { stateWith } = await watched()
    const states: string[] = []
    for (const live of [70, 76, 81]) states.push(await stateWith({ live, kept: live, bytesPerPercent: 200_000 }))
    expect(states).to.eql(['quiet', 'warns', 'refuses'])
  })

  it('collects a large heap only when V8 has found it full', async () => {
    const { stateWith, gauge } = await watched()
    expect(await stateWith({ bytesPerPercent: 40e6, live: 70, kept: 70, garbage: 15 })).to.equal('warns')
    expect(gauge.collections).to.equal(0)
    expect(await stateWith({ live: 82, kept: 82 })).to.equal('refuses')
  })

  it("only warns of a full container with a small tree, of the application's heap, and of a heap that it cannot collect", async () => {
    expect(await (await watched()).stateWith({ process: 99 })).to.equal('warns')
    const shared = await watched(false)
    expect([await shared.stateWith({ live: 95, kept: 95 }), shared.gauge.collections]).to.eql(['warns', 0])
    const collect = () => Promise.reject(new Error('no inspector'))
    expect(await (await watched()).stateWith({ live: 95, kept: 95, collect }, 3000)).to.equal('warns')
  })

  it('reports nothing once it closes during a collection', async () => {
    const { clock, gauge, events, close } = await watched()
    gauge.live = 90
    clock.advanceSync(1000)
    await close()
    expect([gauge.collections, events, clock.pending]).to.eql([1, [], 0])
  })

  it('takes the young generation out of the limit that V8 reports', () => {
    const limit = (total: number, flags: string, young?: number) =>
      oldGenerationLimit(total * 2 ** 20, flags, young) / 2 ** 20
    expect([limit(70, '', 6), limit(256, '', 192), limit(160, '--max_semi_space_size=20', 6)]).to.eql([64, 64, 64])
    expect([limit(112, '--max-old-space-size=64'), limit(112, '')]).to.eql([64, 112])
  })
})
