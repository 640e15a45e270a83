import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect } from 'chai'
import { WITH_SEED_OFFSET } from '../../support/children.ts'

/** Runs the search in a separate process, because open-fields.mjs changes the cores there. */
function search(...args: readonly string[]): { readonly status: number | null; readonly said: string } {
  const pathOf = (name: string) => join(import.meta.dirname, name)
  const command = [WITH_SEED_OFFSET, '--import', pathOf('./open-fields.mjs'), pathOf('./main.ts'), ...args]
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' })
  return { status, said: `${stdout}${stderr}` }
}

describe('small scope', () => {
  it('finds nothing in a few thousand states, with transactions, crashes, second leaders and cuts among them @long', function () {
    this.timeout(120_000)
    const { status, said } = search('--states', '5000')
    expect(said).to.match(/: 50\d\d states/)
    expect(status, said).to.equal(0)
    const counts =
      /acknowledged in (\d+), a second epoch in (\d+), a crash in (\d+), cut in (\d+), an early commit in (\d+)/.exec(
        said,
      )!
    for (const count of counts.slice(1)) expect(Number(count)).to.be.greaterThan(20)
  })

  it('exhausts a smaller scope', function () {
    this.timeout(120_000)
    const { status, said } = search('--all', '--txns', '1', '--crashes', '0', '--partitions', '0', '--timers', '0')
    expect(said).to.include('all there are')
    expect(status, said).to.equal(0)
  })

  it('finds nothing from three voters to four and back, with elections in the middle of a change @long', function () {
    this.timeout(120_000)
    const { status, said } = search('--changes', '3', '--states', '4000')
    expect(status, said).to.equal(0)
    const counts = /four voters in (\d+), three again in (\d+), a joint election in (\d+)/.exec(said)!
    for (const count of counts.slice(1)) expect(Number(count)).to.be.greaterThan(20)
  })

  // The search is limited, so each mutant has a seed that reaches it. A new field in the core changes the order.
  for (const [bug, row, changes, seed] of [
    ['a proposal counts as durable when it is handed to the disk', 'Z', '0', '1'],
    ['a log is cut in memory only', 'Z14', '0', '5'],
    ['a joint list is committed by the old voters alone', 'Z15', '3', '1'],
  ] as const) {
    it(`kills the mutant: ${bug} @mutant`, function () {
      this.timeout(120_000)
      const { status, said } = search('--states', '60000', '--changes', changes, '--seed', seed, '--mutant', bug)
      expect(said).to.include(`VIOLATION: ${row}`)
      expect(status).to.equal(1)
    })
  }
})
