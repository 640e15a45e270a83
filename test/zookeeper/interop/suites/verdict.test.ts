/** Which outcomes of a client's own tests fail the run of main.ts, and which do not. */
import { expect } from 'chai'
import { type Outcome, type Outcomes, withRetries } from './suite.ts'
import { objections, readPage } from './verdict.ts'

const page = readPage('| kazoo | 2 | 1 | 2 |\n\n| `b` | `Disabled` | passed | There is no reconfig. |')
const passed: Outcome = { status: 'passed', detail: '' }
const failed = (detail: string): Outcome => ({ status: 'failed', detail })
const outcomes = (byName: Record<string, Outcome>): Outcomes => new Map(Object.entries(byName))
const AS_STATED = { a: passed, b: failed('E Disabled') }

function findings(vivarium: Record<string, Outcome>, apache = { a: passed, b: passed }): string {
  return objections(page, 'kazoo', { vivarium: outcomes(vivarium), apache: outcomes(apache) }).join('\n')
}

describe("the verdict on a client's own tests", () => {
  it('accepts what the page states, also if a test fails against Apache ZooKeeper alone', () => {
    expect(findings(AS_STATED)).to.equal('')
    expect(findings(AS_STATED, { a: failed('timeout'), b: passed })).to.equal('')
  })

  it('objects to a failure or a skip without a row, also if Apache ZooKeeper has it too', () => {
    expect(findings({ ...AS_STATED, a: failed('x') }, { a: failed('x'), b: passed })).to.include('a failed')
    expect(findings({ ...AS_STATED, a: { status: 'skipped', detail: '' } })).to.include('a skipped')
  })

  it('objects to a failure with another error than that of its row', () => {
    expect(findings({ a: passed, b: failed('ConnectionLoss') })).to.include('b failed')
  })

  it('objects to the row of a test that passes', () => {
    expect(findings({ a: passed, b: passed })).to.include('remove its row')
  })

  it('objects to a test that did not run', () => {
    expect(findings({ b: AS_STATED.b })).to.include('the page has 2 | 1 | 2, the run 1 | 0 | 1')
  })

  it('repeats unexpected failures twice, and keeps the first error', async () => {
    const asked: unknown[] = []
    const result = await withRetries(
      async only => {
        asked.push(only)
        return outcomes({ flaky: only ? passed : failed('late'), broken: failed('x'), known: failed('y') })
      },
      test => test === 'known',
    )
    expect(asked).to.deep.equal([undefined, ['flaky', 'broken'], ['broken']])
    expect(result.get('flaky')).to.include({ status: 'passed', earlier: 'late' })
    expect(result.get('broken')).to.include({ status: 'failed' })
  })
})
