import { expect } from 'chai'
import { ApplicationHeap } from '../../../../lib/host/monitors/application-heap.ts'
import { FakeGauge } from '../../../support/peers/fake-gauge.ts'

function watched() {
  const gauge = new FakeGauge()
  const lines: string[] = []
  const log = (line: string) => void lines.push(line)
  let onCollected!: () => void
  const heap = new ApplicationHeap({ debug: log, info: log, warn: log, error: log }, collected => {
    onCollected = collected
    return gauge
  })
  const keep = (percent: number): void => {
    Object.assign(gauge, { live: percent, kept: percent })
    onCollected()
  }
  return { gauge, lines, heap, keep }
}

describe("the application's heap", () => {
  it('is reported once from 60 %, until it is below 55 %', () => {
    const { lines, heap, keep } = watched()
    for (const percent of [59, 60, 58, 90, 56]) keep(percent)
    expect(lines).to.deep.equal(["the application's heap nears its limit: 60 of 100 MiB"])
    expect(heap.review()).to.include({ code: 'memory-low', blocking: false })
    keep(54)
    expect([heap.review(), lines.slice(1)]).to.deep.equal([undefined, ["the application's heap has room again"]])
  })

  it('is not reported for garbage, or after the peer has ended', () => {
    const { gauge, lines, heap, keep } = watched()
    gauge.garbage = 80
    expect(heap.review()).to.equal(undefined)
    heap.stop()
    keep(90)
    expect([lines, gauge.collections]).to.deep.equal([[], 0])
  })
})
