/** No thrown value ends a worker or a schedule, or costs a line of the log. */
import { expect } from 'chai'
import { type Client, json } from '../../../../lib/index.ts'
import { type Logger, logLine } from '../../../../lib/platform/logger.ts'
import { Queue, Schedule } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

const bare = () => Object.assign(Object.create(null), { status: 502 })
const circular = { status: 502 }
Object.assign(circular, { self: circular })
const get = () => expect.fail('a getter')
const getters = { code: { get }, cause: { get }, name: { get } }

for (const [name, thrown] of Object.entries({
  'an object without a prototype': bare(),
  'a cause without a prototype': new Error('502', { cause: bare() }),
  'a message without a prototype': Object.assign(new Error(), { message: bare(), stack: undefined }),
  'a circular object': circular,
  'an object with a bigint': { status: 502n },
  'an object with a field toString': { toString: 502n },
  'an object whose toJSON gives nothing': { status: 502, toJSON() {} },
  'a list of objects without a prototype': [502, bare()],
  'an error whose getters throw': Object.defineProperties(new Error('502'), getters),
  'a symbol': Symbol('502'),
}))
  describe(`work that throws ${name}`, () => {
    let ensemble: Ensemble
    let zk: Client<unknown>
    let lines: string[]
    const write: Logger['warn'] = (message, fields) => void lines.push(logLine(message, fields))
    const job = () => Promise.reject(thrown)

    beforeEach(async () => {
      lines = []
      const logger = () => ({ debug() {}, info() {}, warn: write, error: write })
      ensemble = await openEnsemble(1, { seed: 1, logger })
      zk = await ensemble.client(1, { codec: json })
    })
    afterEach(() => ensemble.close())

    async function survives(run: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
      const stop = new AbortController()
      let hasEnded = false
      const end = () => (hasEnded = true)
      const running = run(stop.signal).then(end, end)
      await ensemble.advance(61_000)
      expect(hasEnded).to.equal(false)
      expect(lines.join()).to.match(/failed .*error=/)
      await ensemble.run(Promise.all([running, stop.abort()]))
    }

    it('leaves a dead letter with its text', async () => {
      const queue = new Queue(zk, '/q', { attempts: 1 })
      await queue.put(1)
      await survives(signal => queue.work(job, { signal }))
      expect((await queue.dead())[0]!.reason).to.include('502')
    })

    it('does not end a schedule', async () => {
      const schedule = await Schedule.open(zk, '/s', '* * * * *')
      await survives(signal => schedule.run(job, { signal }))
      expect(lines.join()).to.not.include('primitive')
    })
  })
