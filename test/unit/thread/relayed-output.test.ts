import { expect } from 'chai'
import { type LogFields, type Logger, ZooKeeperError } from '../../../lib/index.ts'
import { receiveOutput, relayedLogger } from '../../../lib/thread/relayed-output.ts'
import { TwoThreads } from './two-threads.ts'

describe('the log of a peer in another thread', () => {
  let two: TwoThreads
  let logger: Logger
  let lines: { message: string; fields: LogFields | undefined }[]
  beforeEach(() => {
    two = new TwoThreads()
    lines = []
    const write = (message: string, fields?: LogFields) => void lines.push({ message, fields })
    receiveOutput(two.mailbox, { debug: write, info: write, warn: write, error: write }, undefined)
    logger = relayedLogger(two.peerMailbox)
  })

  it('keeps the class, code and causes of errors, and takes any field', async () => {
    const cause = Object.assign(new Error('full'), { code: 'ENOSPC' })
    cause.cause = cause
    const sent = new ZooKeeperError('NO_NODE', 'gone', { path: '/a', cause })
    logger.error('failed', { error: sent, zxid: 7n, callback() {} })
    await two.advance(50)
    const { error, ...others } = lines[0]!.fields!
    expect(Object.getPrototypeOf(error)).to.equal(ZooKeeperError.prototype)
    expect(error).to.include({ ...sent, message: sent.message, stack: sent.stack })
    expect((error as Error).cause).to.include({ code: 'ENOSPC', message: 'full' })
    expect(others).to.deep.equal({ zxid: 7n, callback: '[object Function]' })
  })

  it('R6: drops lines that overflow its backlog, logs their number, and continues', async () => {
    for (let line = 0; line < 10_007; line++) logger.info('line')
    await two.advance(200)
    logger.info('later')
    await two.advance(50)
    expect(lines.slice(10_000).map(({ message }) => message)).to.deep.equal([
      "7 log lines were dropped: the application's thread had 10000 unread",
      'later',
    ])
  })
})
