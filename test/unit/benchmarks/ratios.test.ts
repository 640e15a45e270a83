import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import type { Figure } from '../../../benchmarks/question.ts'
import { lockNew, oneWrite, writesInFlight } from '../../../benchmarks/questions/everyday/measurements.ts'
import { rowsOf } from '../../../benchmarks/report/comparisons.ts'
import { filledPage } from '../../../benchmarks/report/markdown.ts'
import type { Report } from '../../../benchmarks/report/page.ts'
import { peersAhead } from '../../../benchmarks/report/table.ts'
import { figure } from './figures.ts'

const ratioOf = (...figures: Figure[]) => rowsOf(figures)[0]!.ratio
const LESS = { better: 'lower', unit: 'ms' } as const

describe('a ratio of the benchmarks', () => {
  it('is the quotient of the medians, with the range of the rounds', () => {
    // The median of the rounds' ratios would be 4.
    const ratio = ratioOf(figure('vivarium', [400, 500, 1200]), figure('ZooKeeper', [100, 200, 300]))
    expect(ratio).to.deep.equal({ value: 2.5, low: 2.5, high: 4 })
  })

  it('is to the better peer, which is the lower one where less is better', () => {
    const figures = [figure('vivarium', [10]), figure('start', [1]), figure('ZooKeeper', [40]), figure('etcd', [20])]
    expect(ratioOf(...figures)!.value).to.equal(0.25)
    expect(ratioOf(...figures.map(each => ({ ...each, ...LESS })))!.value).to.equal(0.5)
  })

  it('lies within its range, however the figures are rounded', () => {
    const { value, low } = ratioOf(figure('vivarium', [1.354], LESS), figure('etcd', [1.136], LESS))!
    expect(value).to.equal(low)
  })

  it('is to the minimal ensemble where that takes part, which is never a peer that is ahead', () => {
    const figures = [figure('vivarium', [6], LESS), figure('minimal', [3], LESS), figure('etcd', [2], LESS)]
    expect(ratioOf(...figures)!.value).to.equal(2)
    expect(peersAhead(figures)).to.deep.equal(['etcd is ahead in "set of 100 bytes": 2 ms to 6 ms'])
  })

  it('spans all pairs of trials if their numbers differ', () => {
    const ratio = ratioOf(figure('vivarium', [10, 20, 30], LESS), figure('etcd', [100], LESS))
    expect(ratio).to.deep.equal({ value: 0.2, low: 0.1, high: 0.3 })
  })

  it('is left out without a peer, and for a figure of 0', () => {
    expect(ratioOf(figure('vivarium', [300]), figure('embedded', [100]))).to.equal(undefined)
    expect(ratioOf(figure('vivarium', [0], LESS), figure('etcd', [0], LESS))).to.equal(undefined)
  })

  it('comes with the name of each peer that is ahead', () => {
    const figures = [figure('vivarium', [20]), figure('embedded', [1]), figure('ZooKeeper', [10]), figure('etcd', [30])]
    expect(peersAhead(figures)).to.deep.equal(['etcd is ahead in "set of 100 bytes": 30/s to 20/s'])
    expect(peersAhead(figures.map(each => ({ ...each, ...LESS })))).to.deep.equal([
      'ZooKeeper is ahead in "set of 100 bytes": 10 ms to 20 ms',
    ])
  })
})

describe('a page with places for figures', () => {
  const reportOf = (...figures: Figure[]): Report => {
    return { machine: '2 cores', programs: [], absent: [], at: '2026-01-01', command: 'bench', figures, elections: [] }
  }
  const report = reportOf(
    figure('vivarium', [10, 20, 30], { question: 'writes' }),
    figure('etcd', [40, 40, 40], { question: 'writes' }),
    figure('vivarium', [1], { id: 'get', question: 'reads' }),
  )
  const page = 'above\n<!-- figures: writes -->\nold\n<!-- end -->\nbelow\n'

  it('gets the table of a question, with the peer that is ahead in bold', () => {
    expect(filledPage(page, [report]).split('\n')).to.deep.equal([
      ...['above', '<!-- figures: writes -->', ''],
      '| | vivarium | etcd | ratio |',
      '| --- | --- | --- | --- |',
      '| set of 100 bytes (/s) | 20 | **40** | 0.50 (0.25–0.75) |',
      ...['', '<!-- end -->', 'below', ''],
    ])
  })

  it('says in a summary which way each ratio goes, and claims no lead that a round lacks', () => {
    const words = (rounds: number[], more: Partial<Figure> = {}) => {
      const both = reportOf(figure('file-store', rounds, more), figure('etcd', [100], more))
      return /([^|]*)\|\n\n/.exec(filledPage('<!-- summary: set -->\n<!-- end -->', [both]))![1]!.trim()
    }
    const memory = { better: 'lower', unit: 'MiB' } as const
    expect([words([700]), words([6])]).to.eql(['7 × faster', '17 × slower'])
    expect([words([40], LESS), words([1700], LESS)]).to.eql(['2.5 × faster', '17 × slower'])
    expect([words([50], memory), words([361], memory)]).to.eql(['2 × less memory', '3.6 × more memory'])
    expect([words([102]), words([90, 130, 150])]).to.eql(['about the same', 'about the same'])
    expect(words([40, 50, 110])).to.equal('2 × slower')
  })

  it('keeps the places that a partial report lacks', () => {
    const other = '<!-- figures: writes bus -->\nold\n<!-- end -->\n<!-- run: bus -->\nold\n<!-- end -->\n'
    expect(filledPage(page + other, [report])).to.equal(filledPage(page, [report]) + other)
  })

  it('adds or replaces the rows of a run with --rows, and keeps the others', () => {
    const later = (rate: number): Report => ({
      ...reportOf(figure('etcd', [rate], { id: 'new', what: 'new', question: 'writes' })),
      rows: ['new'],
    })
    const before = filledPage(page, [report])
    const after = filledPage(filledPage(before, [later(1)]), [later(2)])
    expect(after).to.equal(before.replace('|\n\n', '|\n| new (/s) | – | 2 | – |\n\n'))
  })

  describe('and tables of several runs', () => {
    const on = (node: string, release: string, { figures, ...rest }: Report): Report => {
      return { ...rest, figures: figures.map(each => ({ ...each, node, release })) }
    }
    const reads = '<!-- figures: reads -->\n<!-- end -->\n'
    const summary = '<!-- summary: set get -->\n<!-- end -->\n'
    const before = filledPage(page + reads + summary, [on('20.1.0', '0.9.0', report)])
    const versionsIn = (filled: string) => filled.match(/^vivarium .*/gm)
    const [OLD, NEW] = ['vivarium 0.9.0, Node.js 20.1.0', 'vivarium 0.10.0, Node.js 24.1.0']
    const writes = reportOf(figure('vivarium', [7], { question: 'writes' }))

    it('names the release and the Node.js of each', () => {
      expect(versionsIn(filledPage(before, [on('24.1.0', '0.10.0', writes)]))).to.eql([NEW, OLD, OLD])
    })

    it('adds rows only to a table of the same versions', () => {
      const rows = { ...writes, rows: ['set'] }
      expect(filledPage(before, [on('24.1.0', '0.9.0', rows)])).to.equal(before)
      const joined = filledPage(before, [on('20.1.0', '0.9.0', rows)])
      expect(joined).to.include('| set of 100 bytes (/s) | 7 |')
      expect(versionsIn(joined)).to.eql([OLD, OLD, OLD])
    })

    it('replaces a summary of other versions once all its rows are measured', () => {
      const rows = on('24.1.0', '0.10.0', { ...report, rows: ['set', 'get'] })
      expect(versionsIn(filledPage(before, [rows]))).to.eql([OLD, OLD, NEW])
    })
  })

  it('has eight rows in the README, all of one question', () => {
    const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8')
    const [, names, table] = /^<!-- summary: (.*) -->$([\s\S]*?)^<!-- end -->/m.exec(readme)!
    expect(names!.split(' ').map(id => id.split('-')[0])).to.eql(Array(8).fill('members'))
    expect(table!.match(/^\| \w/gm)).to.have.length(8)
  })

  it('has three rows at a round trip of 2 ms in the README, all of one question', () => {
    const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8')
    const [, names] = /^<!-- network: (.*) -->$/m.exec(readme)!
    expect(names!.split(' ')).to.eql([lockNew, oneWrite, writesInFlight].map(({ rows }) => `round-trip-${rows[0]![0]}`))
  })

  it('keeps a program that the tests of the manual run', () => {
    const program = '<!-- run -->\nawait start()\n'
    expect(filledPage(program + page, [report])).to.equal(program + filledPage(page, [report]))
  })

  it('takes a row from the later run, unless that had fewer contestants', () => {
    const later = (...who: Figure['who'][]) => reportOf(...who.map(each => figure(each, [7], { question: 'writes' })))
    expect(filledPage(page, [report, later('vivarium', 'etcd')])).to.include('| 7 | 7 |')
    expect(filledPage(page, [report, later('vivarium')])).to.include('| 20 | **40** |')
  })

  it('has the five columns of the network, and in bold a peer that is ahead of any of vivarium', () => {
    const rates = { Redis: 90, etcd: 5, ZooKeeper: 20, 'postgres-store': 10, disks: 30, 'disks-store': 25 }
    const filled = (more: Partial<Figure>) => {
      const all = Object.entries(rates).map(([who, rate]) => figure(who as Figure['who'], [rate], more))
      return filledPage('<!-- network: set -->\n<!-- end -->', [reportOf(...all)])
    }
    expect(filled({})).to.include(
      '| | vivarium on disks | vivarium on disks with a store | vivarium on PostgreSQL | ZooKeeper | etcd |\n',
    )
    expect(filled({})).to.include('| set of 100 bytes (/s) | 30 | 25 | 10 | **20** | 5 |\n')
    expect(filled(LESS)).to.include('| set of 100 bytes (ms) | 30 | 25 | 10 | **20** | **5** |\n')
  })

  it('wraps the programs of a run within 120 columns', () => {
    const programs = Array.from({ length: 10 }, (_, n) => `etcd 3.4.2${n}`)
    expect(filledPage('<!-- run: writes -->\n<!-- end -->', [{ ...report, programs }])).to.include(
      `\n- ${programs.slice(0, 9).join(', ')},\n  etcd 3.4.29\n`,
    )
  })

  it('names the machine and a program of several runs once', () => {
    const run = (id: string, ...programs: string[]) => ({
      ...reportOf(figure('etcd', [1], { id })),
      command: id,
      programs,
    })
    expect(filledPage('<!-- run: a b -->\n<!-- end -->', [run('a', 'etcd'), run('b', 'etcd', 'Redis')])).to.include(
      '- One run of `a` on 2026-01-01\n- One run of `b` on 2026-01-01\n- 2 cores\n- etcd, Redis\n',
    )
  })

  it('has one column for vivarium in a summary, and not its best figure', () => {
    const lock = (who: Figure['who'], value: number) => figure(who, [value], { id: 'lock', what: 'locks' })
    const locks = reportOf(lock('file-store', 10), lock('bare', 90), lock('Redis', 50))
    expect(filledPage('<!-- summary: lock -->\n<!-- end -->', [locks])).to.include(
      '| | vivarium | Redis | beside the best other |\n| --- | --- | --- | --- |\n| locks (/s) | 10 | **50** | 5 × slower |',
    )
  })
})
