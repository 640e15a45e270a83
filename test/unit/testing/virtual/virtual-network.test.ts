import { expect } from 'chai'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Connection } from '../../../../lib/platform/transport/transport.ts'
import { transportChecks } from '../../../../lib/testing/compliance/index.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { realTimeline, type Timeline, VirtualTime } from '../../../../lib/testing/virtual/timeline.ts'
import { VirtualNetwork } from '../../../../lib/testing/virtual/virtual-network.ts'
import { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'
import { addressOf } from '../../../../lib/testing/virtual/virtual-transport.ts'
import { runChecks } from '../../../support/run-checks.ts'

const idOf = (address: string): PeerId => Number(address.slice('memory://'.length)) as PeerId

function makeNetwork(timeline: Timeline, delayMs: number, splitProbability: number): VirtualNetwork {
  const random = new SeededRandom(1, 'network')
  return new VirtualNetwork({
    timeline,
    random,
    delayMs: () => (delayMs === 0 ? 0 : random.between(0, delayMs)),
    splitProbability,
    arrived: () => undefined,
  })
}

const timeline = realTimeline()
const shared = makeNetwork(timeline, 0, 0.2)
let count = 0
runChecks(
  'virtual network, in pieces, as a transport',
  transportChecks({
    create: () => shared.transport(++count as PeerId, new VirtualProcess(timeline)),
    createAt: address => shared.transport(idOf(address), new VirtualProcess(timeline)),
    unusedAddress: () => 'memory://9999',
    connections: 50,
  }),
)

class End {
  readonly frames: string[] = []
  readonly closings: (Error | undefined)[] = []
  connection!: Connection

  take(connection: Connection): void {
    this.connection = connection
    connection.start({
      frame: bytes => this.frames.push(new TextDecoder().decode(bytes)),
      closed: error => this.closings.push(error),
      drained: () => undefined,
    })
  }
  say(text: string): void {
    this.connection.send([new TextEncoder().encode(text)])
  }
}

describe('virtual network', () => {
  const one = 1 as PeerId
  const two = 2 as PeerId
  let time: VirtualTime
  let network: VirtualNetwork
  let processes: [VirtualProcess, VirtualProcess]
  let near: End
  let far: End

  const pass = (ms: number): Promise<boolean> => time.run(time.now() + ms)
  beforeEach(async () => {
    time = new VirtualTime()
    network = makeNetwork(time, 2, 0.2)
    processes = [new VirtualProcess(time), new VirtualProcess(time)]
    near = new End()
    far = new End()
    await network.transport(one, processes[0]).listen(connection => far.take(connection))
    const dialled = network.transport(two, processes[1]).dial(addressOf(one), { signal: new AbortController().signal })
    void dialled.then(connection => near.take(connection))
    await pass(10)
    near.say('hello')
    await pass(10)
    expect(far.frames.splice(0)).to.deep.equal(['hello'])
  })

  it('holds the bytes of a blocked direction, and lets the other one pass', async () => {
    network.block(two, one)
    near.say('a')
    near.say('b')
    far.say('c')
    await pass(10_000)
    expect(far.frames).to.deep.equal([])
    expect(near.frames).to.deep.equal(['c'])
    network.heal()
    await pass(10)
    expect(far.frames).to.deep.equal(['a', 'b'])
  })

  it('leaves an end half-open after a reset, until it sends something', async () => {
    network.reset(one, two, 1e9)
    await pass(100)
    expect(far.closings).to.have.length(1)
    expect(near.closings).to.have.length(0)
    near.say('anyone?')
    await pass(10)
    expect(near.closings).to.have.length(1)
  })

  it('closes the connections of a dead process, without calling its handlers', async () => {
    processes[0].kill()
    network.crashed(processes[0], false)
    await pass(10)
    expect(near.closings).to.have.length(1)
    expect(far.closings).to.have.length(0)
    expect(network.liveEnds).to.equal(0)
  })

  it('reports a failed machine only by the keepalive', async () => {
    processes[0].kill()
    network.crashed(processes[0], true)
    near.say('anyone?')
    await pass(0.01)
    expect(near.closings).to.have.length(0)
    await pass(4000)
    expect(near.closings).to.have.length(1)
  })

  it('reports a lost reset once the keepalive gets through again (host seed 700008620)', async () => {
    network.block(one, two)
    far.connection.destroy()
    await pass(10_000)
    expect(near.closings).to.have.length(0)
    network.heal()
    await pass(4010)
    expect(near.closings).to.have.length(1)
  })

  it('delivers a damaged frame truncated', async () => {
    expect(network.damage(two, one)).to.equal(true)
    near.say('a long enough text')
    await pass(10)
    expect(far.frames).to.have.length(1)
    expect(far.frames[0]).to.not.equal('a long enough text')
  })

  it('corrupts the length of a frame: later bytes are read at the wrong offset, or not at all', async () => {
    expect(network.damage(two, one, 'flipped')).to.equal(true)
    near.say('a')
    near.say('b')
    await pass(10)
    expect(far.frames).to.not.include('a')
    expect(far.frames).to.not.include('b')
  })

  it('throttles one direction, and leaves the others alone', async () => {
    network.narrow(two, one, { bytes: 1, everyMs: 10 })
    near.say('0123456789')
    far.say('hello')
    await pass(100)
    expect(far.frames).to.deep.equal([])
    expect(near.frames).to.deep.equal(['hello'])
    await pass(60)
    expect(far.frames).to.deep.equal(['0123456789'])
    network.widen(two, one)
    near.say('0123456789')
    await pass(20)
    expect(far.frames).to.have.length(2)
  })

  it('delivers to a paused process when it resumes, in order', async () => {
    processes[0].pause()
    near.say('a')
    await pass(5)
    near.say('b')
    await pass(1000)
    expect(far.frames).to.deep.equal([])
    processes[0].resume()
    await pass(5)
    expect(far.frames).to.deep.equal(['a', 'b'])
  })

  it('holds a dial during a partition, and completes it afterwards', async () => {
    network.block(one, two)
    const again = new End()
    const abort = new AbortController()
    const dialled = network.transport(two, processes[1]).dial(addressOf(one), { signal: abort.signal })
    void dialled.then(connection => again.take(connection))
    await pass(3000)
    expect(again.connection).to.equal(undefined)
    network.heal()
    await pass(600)
    again.say('there')
    await pass(10)
    expect(far.frames).to.deep.equal(['there'])
  })
})
