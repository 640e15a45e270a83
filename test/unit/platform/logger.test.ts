import { expect } from 'chai'
import pino from 'pino'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import {
  consoleLogger,
  guardLogger,
  type LogFields,
  type LogLevel,
  type PinoLike,
  pinoLogger,
} from '../../../lib/platform/logger.ts'

describe('loggers', () => {
  it('consoleLogger refuses a level that does not exist', () => {
    expect(() => consoleLogger({ level: 'loud' as LogLevel })).to.throw(/BAD_OPTIONS.*debug, info, warn, error/)
  })

  it('pinoLogger refuses an object without the four methods', () => {
    for (const wrong of [undefined, {}, { info() {} }]) {
      expect(() => pinoLogger(wrong as unknown as PinoLike)).to.throw(/BAD_OPTIONS/)
    }
  })

  it('pinoLogger puts the fields first', () => {
    const told: unknown[] = []
    const tell = (...line: unknown[]) => void told.push(line)
    const logger = pinoLogger({ debug: tell, info: tell, warn: tell, error: tell })
    logger.warn('slow', { ms: 3 })
    logger.error('broken')
    expect(told).to.deep.equal([
      [{ ms: 3 }, 'slow'],
      [{}, 'broken'],
    ])
  })

  describe('errors in fields', () => {
    const cause = new AggregateError([new DOMException('refused', 'NetworkError')], 'all failed')
    const error = new ZooKeeperError('STORAGE_FAILED', 'the disk is gone', { cause })

    function expectWhole(line: string): void {
      const { why } = JSON.parse(line)
      expect(why).to.include({ message: error.message, stack: error.stack, code: 'STORAGE_FAILED' })
      expect(why.cause).to.include({ message: 'all failed', stack: cause.stack })
      expect(why.cause.errors[0]).to.include({ name: 'NetworkError', message: 'refused' })
    }

    it('reach pino whole, with and without pinoLogger', () => {
      const lines: string[] = []
      const real = pino({}, { write: line => void lines.push(line) })
      pinoLogger(real).error('stopped', { why: error })
      guardLogger(real as never, {}, expect.fail as never).error('stopped', { why: error })
      expect(lines).to.have.length(2)
      lines.forEach(expectWhole)
    })

    function logged(fields: LogFields): LogFields {
      let seen: LogFields = {}
      const keep = (_: string, given: LogFields = {}) => {
        seen = given
      }
      guardLogger({ debug: keep, info: keep, warn: keep, error: keep }, {}, expect.fail as never).error('x', fields)
      return seen
    }

    it('reach a logger that writes JSON whole, and stay errors of their class', () => {
      const { why } = logged({ why: error })
      expectWhole(JSON.stringify({ why }))
      expect(why).to.be.instanceOf(ZooKeeperError).and.include({ reason: 'the disk is gone' })
      expect(Object.keys(error)).to.not.include('stack')
    })

    it('may be their own cause', () => {
      const circular = new Error('again')
      circular.cause = circular
      expect(JSON.parse(JSON.stringify(logged({ circular }))).circular.cause).to.equal('Error: again')
    })
  })

  it('R1: a guarded logger never throws, and the failure is reported', () => {
    const failures: unknown[] = []
    const broken = () => {
      throw new Error('disk full')
    }
    const logger = guardLogger({ debug: broken, info: broken, warn: broken, error: broken }, {}, error =>
      failures.push(error),
    )
    logger.error('x')
    expect(failures).to.have.length(1)
  })
})
