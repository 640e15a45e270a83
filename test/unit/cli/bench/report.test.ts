/** The plan, the figures and the report of `vivarium bench`. */
import { expect } from 'chai'
import { benchFlags } from '../../../../lib/cli/bench/flags.ts'
import { Gaps } from '../../../../lib/cli/bench/gaps.ts'
import { QUANTILES } from '../../../../lib/cli/bench/latencies.ts'
import { setUpLoad } from '../../../../lib/cli/bench/loads.ts'
import type { Result } from '../../../../lib/cli/bench/measure.ts'
import { planOf } from '../../../../lib/cli/bench/plan.ts'
import { latencyOverTime, pageOf } from '../../../../lib/cli/bench/report/page.ts'
import { linesOf } from '../../../../lib/cli/bench/report/text.ts'
import { Tally } from '../../../../lib/cli/bench/tally.ts'
import { bench } from '../../../../lib/cli/commands/ops/bench.ts'
import { parse } from '../../../../lib/cli/parse.ts'
import { json, Peer } from '../../../../lib/index.ts'
import { textOf } from '../../../docs/page-list.ts'

const plan = (line: string) => planOf(parse(['bench', ...line.split(' ').filter(Boolean)], [bench]) as never)

describe('the plan of vivarium bench', () => {
  it('has the four loads on three members, within a minute', () => {
    const { loads, points, hasThreads } = plan('')
    const { voters, forMs, warmUpMs, rate } = points[0]!.settings
    expect([loads.length, points.length, voters, rate, hasThreads]).to.deep.equal([4, 1, 3, undefined, true])
    expect(loads.length * (forMs + warmUpMs)).to.be.below(45_000)
  })

  it('is gentle with a running fleet', () => {
    expect(plan('--server zk').points[0]!.settings).to.include({ rate: 50, forMs: 10_000, inFlight: 8 })
    expect(plan('--server zk --in-flight 64').points[0]!.settings).to.include({ rate: 50 })
  })

  it('makes a point of each entry of a list, and gives all points threads or none', () => {
    const valuesOf = (line: string, name: 'voters' | 'disk' | 'roundTripMs') =>
      plan(line).points.map(({ settings }) => settings[name])
    expect(valuesOf('--voters 3,5,7', 'voters')).to.deep.equal([3, 5, 7])
    expect(valuesOf('--disk=none,.', 'disk')).to.deep.equal([undefined, '.'])
    expect(valuesOf('--round-trip 0,2ms,0.01s', 'roundTripMs')).to.deep.equal([0, 2, 10])
    const lines = ['--transport tcp,ipc', '--transport tcp,memory', '--round-trip 0']
    expect(lines.map(line => plan(line).hasThreads)).to.deep.equal([true, false, false])
  })

  it('takes no operand for the value of --disk', () => {
    expect(plan('--disk orders.mjs').loads).to.deep.equal(['orders.mjs'])
  })

  it('takes sizes with units', () => {
    expect(plan('--size 10,4KiB,1MB').points.map(({ settings }) => settings.valueBytes)).to.eql([10, 4096, 1e6])
  })

  it('has a note for an argument that may be meant otherwise, and keeps its meaning', () => {
    const { points, notes } = plan('lock --for 120 --rate 2,500 --size 5')
    expect(points.map(({ settings }) => `${settings.rate} ${settings.forMs}`)).to.deep.equal(['2 120', '500 120'])
    expect(notes.join()).to.match(/write 120s.*write 2500.*--size has no effect/)
    expect(plan('--for 120ms --rate 100,500 --size 5').notes).to.deep.equal([])
  })

  const refused = {
    '--rate 1,000': /A comma separates/,
    '--size 2MB': /from 1 to 1000000 bytes/,
    '--size 4x': /like 4096/,
    '--store --transport ipc': /its own links/,
    '--store --round-trip 2': /its own links/,
    '--store --voters 3,4': /would not keep 4/,
    '--store --voters 1 --observers 2': /would not keep 1/,
    '--store --server zk': /does not go with --server/,
    '--voters 3,5 --rate 1,2': /only one flag may be a list/,
    '--voters 8': /from 1 to 7/,
    '--in-flight 1,,2': /whole number/,
    '--rate 0': /from 1 to/,
    '--for 10': /a time from 100ms/,
    '--p99 soon': /a time/,
    '--round-trip 0.5ms': /whole milliseconds/,
    '--transport udp': /tcp, ipc, memory or the file/,
    '--disk=no-such-folder': /a folder or none/,
    'write --disk .': /write --disk=\./,
    '--out no-such-folder/page.html': /cannot be written/,
    '--out .': /name of a file/,
    '--kill-leader --voters 3,2': /at least 3 voters/,
    '--kill-leader --transport memory': /a process for each member/,
    '--tls': /needs --server/,
    ...Object.fromEntries(
      ['--kill-leader', '--voters 3', '--observers 1', '--transport ipc', '--disk', '--round-trip 2'].map(flag => [
        `--server zk ${flag}`,
        /does not go with --server/,
      ]),
    ),
  }
  for (const [line, why] of Object.entries(refused))
    it(`refuses ${line}`, () => {
      expect(() => plan(line))
        .to.throw(why)
        .with.property('code', 'BAD_ARGUMENTS')
    })

  it('has each of its own flags in the guide', () => {
    const own = Object.keys(benchFlags).slice(0, Object.keys(benchFlags).indexOf('server') + 1)
    expect(own.filter(name => !textOf('docs/guide/bench.md').includes(`\`--${name}`))).to.deep.equal([])
  })
})

describe('the load subscribers', () => {
  it('ends a call at the time of the last subscriber, which may skip a value', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client({ codec: json })
    const load = await setUpLoad('subscribers', {
      zk,
      member: 1,
      members: 2,
      valueBytes: 100,
      callMsMax: 1000,
      tell() {},
    })
    const calls = Promise.all([0, 2, 4].map(load.call))
    const seen = (subscriber: number, n: number, at: number) =>
      load.seen!({ kind: 'seen', writer: 1, subscriber, n, at })
    seen(1, 0, 15)
    seen(1, 4, 30)
    seen(2, 0, 10)
    seen(2, 2, 20)
    seen(2, 4, 40)
    expect(await calls).to.deep.equal([15, 30, 40])
    expect((await zk.get('/subscribers-1')).stat.dataLength).to.equal(100)
  })
})

describe('the load update', () => {
  it('counts the calls of all members in one value of the given size', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client({ codec: json })
    for (const member of [1, 2]) {
      const load = await setUpLoad('update', { zk, member, members: 2, valueBytes: 500, callMsMax: 1000, tell() {} })
      await Promise.all([0, 1, 2].map(load.call))
    }
    const { value, stat } = await zk.get('/update')
    expect([Number.parseInt(value, 10), stat.dataLength]).to.deep.equal([6, 500])
  })
})

describe('the figures of vivarium bench', () => {
  const every = (ms: number, count: number) => Array.from({ length: count }, (_, at) => (at + 1) * ms)
  function tallyOf(ms: number, ends: readonly number[]): Tally {
    const tally = new Tally(1, 0, ms)
    const times = Float64Array.from(ends.flatMap(end => [end, 1]))
    tally.add({ kind: 'calls', member: 1, times, errors: [], rssBytes: 0 })
    return tally
  }

  it('keep the rate beside one slow call, and have the capacity as the rate of a backlog', () => {
    expect(tallyOf(1000, [...every(10, 100), 9000]).total().perSecond).to.equal(100)
    expect(tallyOf(1000, every(500, 26)).total().perSecond).to.equal(2)
    expect(tallyOf(1000, [2000]).total().perSecond).to.equal(0.5)
  })

  it('are of the time until a stop, with a timeline for that time', () => {
    const tally = tallyOf(3_600_000, every(10, 2000))
    tally.stop(20_000)
    expect(tally.total().perSecond).to.equal(100)
    expect(tally.timeline().length).to.be.within(30, 61)
    for (const { perSecond } of tally.timeline().slice(0, -1)) expect(perSecond).to.be.closeTo(100, 3)
  })

  it('show an outage that lasts until the end', () => {
    const tally = tallyOf(1000, every(10, 30))
    expect([tally.longestGap(), tally.timeline().length]).to.deep.equal([{ atMs: 300, ms: 700 }, 10])
  })

  it('have no gap for the pauses of a slow schedule', () => {
    const gaps = new Gaps(1000)
    for (const at of every(1000, 5)) gaps.add(at, 3)
    expect(gaps.longest(5500).ms).to.equal(3)
  })

  it('have a gap only where no member has an answer, also in a long run', () => {
    const gaps = new Gaps(0)
    for (const at of every(1, 150_000)) {
      if (at <= 60_000 || at >= 61_000) gaps.add(at, 1)
      if (at === 105_000) gaps.add(60_400, 1)
    }
    expect(gaps.longest(150_000)).to.deep.equal({ atMs: 60_400, ms: 600 })
  })
})

describe('the report of vivarium bench', () => {
  const tally = new Tally(2, 5000, 1000)
  tally.add({ kind: 'calls', member: 1, times: Float64Array.of(5010, 1, 5020, 2, 5030, 3), errors: [], rssBytes: 0 })
  const errors = [{ at: 5500, message: 'CONNECTION_LOSS' }]
  tally.add({ kind: 'calls', member: 2, times: Float64Array.of(7000, 1500), errors, rssBytes: 0 })
  const resultOf = (load: string, value: string, of = tally): Result => ({
    load,
    value,
    settings: {},
    ...of.total(),
    notStarted: 0,
    unfinished: 0,
    longestGap: of.longestGap(),
    peakRssBytes: 80 * 2 ** 20,
    stoppedIn: undefined,
    slowest: 'member 2',
    members: [1, 2].map(id => ({ name: `member ${id}`, role: undefined, cpuMs: undefined, ...of.ofMember(id) })),
    coresBusy: 1,
    killed: { member: 'member 1', atMs: 300 },
    notes: [`a note on ${load}`],
    percentiles: QUANTILES.map(q => ({ percentile: 100 * q, ms: of.all.at(q) })),
    timeline: of.timeline(),
  })

  it('counts a late call, and leaves its intervals empty', () => {
    expect(tally.total()).to.include({ calls: 4, perSecond: 3, errors: 1 })
    expect(tally.timeline().map(({ calls }) => calls)).to.deep.equal([3, ...Array(19).fill(0), 1])
  })

  it('has the slowest member beside the total', () => {
    const [, row, , note] = linesOf(plan('write --voters 3,5'), [resultOf('write', '3')])
    expect(row!.split(/ {2,}/).join('|')).to.equal('write --voters 3|3|2|1,501|1,501|1|member 2|0.5|1,501|1,970|80')
    expect(note).to.equal('write --voters 3: a note on write')
  })

  it('draws no line through a gap, and marks the gap and the errors', () => {
    const plot = latencyOverTime('', resultOf('write', '3'))
    expect([plot.match(/<polyline/g)!.length, plot.match(/"band /g)!.length]).to.deep.equal([6, 2])
    expect(plot).to.include('no answer for 1,970 ms').and.include('errors: 1')
  })

  it('plots the curve, the percentiles and the time, and keeps the text of a user as text', () => {
    const load = '<script>"&'
    const empty = new Tally(2, 0, 1000)
    const results = [resultOf(load, '3'), resultOf(load, '5'), resultOf(load, '7', empty)]
    const page = pageOf([load], plan(`${load} --voters 3,5,7`), results)
    const titles = [...page.matchAll(/<figcaption>([^<:]+)/g)].map(([, title]) => title)
    const overTime = ['Latency over time', 'Latency over time']
    expect(titles).to.deep.equal([
      'Rate by --voters',
      'Latency by --voters',
      ...overTime,
      'Percentiles',
      'Rate over time',
      'Errors over time',
    ])
    expect(page).to.include('&lt;script&gt;&quot;&amp;').and.include('leader killed')
    expect(page).not.to.match(/<script|NaN|Infinity|undefined/)
  })
})
