import { expect } from 'chai'
import { pageOf, type Report } from '../../../benchmarks/report/page.ts'
import { cpuText, tableOf } from '../../../benchmarks/report/table.ts'
import { readable } from '../../../lib/cli/bench/report/numbers.ts'
import { figure, latency } from './figures.ts'

const report: Report = {
  machine: '2 cores',
  programs: ['vivarium 1'],
  absent: [],
  at: '2026-01-01T00:00:00.000Z',
  command: 'npm run bench --',
  figures: [],
  elections: [],
}
const SCRIPT = '<script>alert("1")</script>&'

describe('table of the benchmarks', () => {
  it('has a row for each thing measured and a column for each contestant', () => {
    const figures = [figure('ZooKeeper', [10, 30, 20]), figure('vivarium', [4321.4], { serverCpuMs: [0.05] })]
    const [head, row, ...others] = tableOf(figures).split('\n')
    expect(head!.trim().split(/\s+/)).to.deep.equal(['vivarium', 'ZooKeeper', 'ratio'])
    expect(row!.split(/ {2,}/)).to.deep.equal(['set of 100 bytes (/s)', '4,321 (0.050 ms)', '20', '220 (140–430)'])
    expect(others).to.deep.equal([])
  })

  it('marks the servers that had not settled', () => {
    expect(tableOf([figure('ZooKeeper', [10], { isSettled: false })])).to.match(/ 10†\n\n† .* not settled/)
    expect(tableOf([figure('ZooKeeper', [10], { isSettled: true })])).not.to.include('†')
  })

  it('shows the CPU time of a local read, too', () => {
    expect([[0.00021], [0.05, 0.07, 0.061]].map(cpuText)).to.deep.equal(['0.00021', '0.061'])
  })

  it('shows three digits below a thousand, and whole numbers above', () => {
    expect([0.012345, 99.96, 1234.5, -4.567].map(readable)).to.deep.equal(['0.0123', '100', '1,235', '-4.57'])
  })
})

describe('page of the benchmarks', () => {
  it('escapes the text of a user everywhere', () => {
    const at = { curve: SCRIPT, axis: SCRIPT }
    const more = { what: SCRIPT, detail: SCRIPT, ...latency(1), parts: [{ name: SCRIPT, value: 1 }] }
    const timeline = { unit: SCRIPT, points: [[0, 1] as const, [1, 2] as const] }
    const page = pageOf({
      ...report,
      command: `npm run bench -- ${SCRIPT}`,
      programs: [SCRIPT],
      absent: [SCRIPT],
      elections: [SCRIPT],
      machine: SCRIPT,
      figures: [1, 2].map(x => figure('vivarium', [x], { ...more, id: `${x}`, timeline, at: { ...at, x } })),
    })
    expect(page).to.include('&lt;script&gt;alert(&quot;1&quot;)&lt;/script&gt;&amp;')
    expect(page).not.to.match(/<script|alert\("/)
  })

  it('names the elections', () => {
    expect(pageOf({ ...report, elections: ['etcd had an election'] })).to.include('<p>etcd had an election</p>')
  })

  it('draws each row that compares contestants, as a quick report has them', () => {
    const page = pageOf({ ...report, figures: [figure('tcp', [10, 30]), figure('ipc', [0])] })
    expect(page).to.include('<figcaption>set of 100 bytes (higher is better)').and.include('>20 /s</text>')
  })

  it('draws a curve of two points, and none of one', () => {
    const point = (x: number) =>
      figure('vivarium', [x * 10], { id: `set-${x}`, at: { curve: 'set by load', axis: 'in flight', x } })
    expect(pageOf({ ...report, figures: [point(1), point(8)] })).to.include('<figcaption>set by load')
    expect(pageOf({ ...report, figures: [point(1)] })).not.to.include('<figcaption>')
  })

  it('shows a long timeline in minutes', () => {
    const until = (ms: number) => ({ timeline: { unit: 'MiB', points: [[0, 5] as const, [ms, 6] as const] } })
    expect(pageOf({ ...report, figures: [figure('vivarium', [1], until(2500))] })).to.include('>ms</text>')
    expect(pageOf({ ...report, figures: [figure('vivarium', [1], until(600_000))] })).to.include('>minutes</text>')
  })

  it('shows no invalid number', () => {
    const flat = { timeline: { unit: 'MiB', points: [[0, 5] as const, [60_000, 5] as const] } }
    const zero = (x: number) =>
      figure('vivarium', [0], { id: `${x}`, at: { curve: 'by observers', axis: 'observers', x } })
    const figures = [zero(0), zero(4), figure('ZooKeeper', [0], flat)]
    expect(pageOf({ ...report, figures })).not.to.match(/NaN|Infinity|undefined/)
  })
})
