/** A dead letter, the last error of an item, a schedule's state and the log keep each error inside an error. */
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { Subscription } from 'rxjs'
import { type Client, json } from '../../../../lib/index.ts'
import { allMessages } from '../../../../lib/model/thrown-text.ts'
import { type Logger, logLine } from '../../../../lib/platform/logger.ts'
import { Queue, Schedule } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { resultOf, upTo } from '../../../support/peers/observations.ts'

function thrownBy(work: () => void): unknown {
  try {
    work()
  } catch (error) {
    return error
  }
}

const inner = (cause: unknown = new Error('second')) => new Error('first', { cause })
const fail = () => {
  throw inner()
}

const forms: Record<string, () => unknown> = {
  'a cause': () => new Error('outer', { cause: inner() }),
  'a long chain of causes': () => upTo(30).reduce(cause => new Error('outer', { cause }), inner()),
  'a cause behind a long message': () => new Error('x'.repeat(5000), { cause: inner() }),
  'an AggregateError': () => new AggregateError([...upTo(50).map(() => new Error('same')), inner()]),
  'a SuppressedError': () =>
    thrownBy(() => {
      using _ = { [Symbol.dispose]: fail }
      throw new Error('third')
    }),
  'the suppressed error of a compiler': () => Object.assign(new Error(), { error: 'outer', suppressed: inner() }),
  'an UnsubscriptionError': () => thrownBy(() => new Subscription(fail).unsubscribe()),
  'an error of another realm': () =>
    runInNewContext(`new AggregateError([Error('first', { cause: Error('second') })])`),
  'a DOMException': () => new DOMException('outer', { name: 'AbortError', cause: inner() } as never),
}

for (const [name, thrown] of Object.entries(forms))
  describe(`the errors inside ${name}`, () => {
    const wanted = ['first', 'second', ...(name === 'a SuppressedError' ? ['third'] : [])]
    const job = () => Promise.reject(thrown())
    let ensemble: Ensemble
    let zk: Client<{ last: { error: string } }>
    let lines: string[][]

    beforeEach(async () => {
      lines = []
      const warn: Logger['warn'] = (message, fields) =>
        void (message.endsWith('failed') && lines.push([logLine(message, fields), JSON.stringify(fields)]))
      ensemble = await openEnsemble(1, { seed: 1, logger: () => ({ debug() {}, info() {}, warn, error: warn }) })
      zk = await ensemble.client(1, { codec: json })
    })
    afterEach(() => ensemble.close())

    function expectKept(...stored: (string | undefined)[]): void {
      for (const text of [...stored, ...lines[0]!]) for (const message of wanted) expect(text).to.include(message)
      for (const text of stored) expect(text).to.have.length.at.most(1000).and.not.include('    at ')
    }

    it('are kept by a queue', async () => {
      const queue = new Queue<unknown>(zk as Client<unknown>, '/q', { attempts: 2 })
      await queue.put(1)
      await resultOf(queue.work(job, { timeout: 100 }))
      const [item] = await queue.items()
      await resultOf(queue.work(job, { timeout: 2000 }))
      expectKept(item!.lastError, (await queue.dead())[0]!.reason)
    })

    it('are kept by a schedule', async () => {
      const schedule = await Schedule.open(zk, '/s', '* * * * *')
      void resultOf(schedule.run(job))
      await ensemble.advance(61_000)
      expectKept((await zk.get('/s/state')).value!.last.error)
    })
  })

describe('the messages of an error', () => {
  it('have no other field of it or of its causes', () => {
    const cause = Object.assign(new Error('401'), { token: 'secret', error: 'secret', cause: { token: 'secret' } })
    const error = new AggregateError([cause, { message: 'invalid', value: 'secret' }, null], 'outer')
    expect(allMessages(error)).to.equal('outer: 401: invalid')
  })

  it('have no stack of an error in a plain object', () => {
    expect(allMessages({ status: 502, cause: inner() })).to.equal("{ status: 502, cause: 'first' }: second")
  })

  it('come once, unless one only begins like another', () => {
    const error = new AggregateError(['job 10', 'job 1', 'no route'], 'failed: no route')
    expect(allMessages(error)).to.equal('failed: no route: job 10: job 1')
  })

  it('share their length, and end with a whole character', () => {
    const error = new AggregateError(['b'.repeat(900), 'short'], 'a'.repeat(900))
    expect(allMessages(error)).to.equal(`${'a'.repeat(495)}: ${'b'.repeat(495)}: short`)
    expect(allMessages(`a${'😀'.repeat(600)}`).isWellFormed()).to.equal(true)
    expect(allMessages(new AggregateError(upTo(100_000)))).to.have.lengthOf(1000)
  })
})
