/** `vivarium queue`, against a peer's client port. */
import { PassThrough } from 'node:stream'
import { expect } from 'chai'
import { type Client, text } from '../../../lib/index.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { RunningCommand, vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'

describe('vivarium queue', function () {
  this.timeout(60_000)
  let zk: Client<string>
  let env: NodeJS.ProcessEnv
  let queue: Queue<string>
  const path = '/queues/mails'
  const run = (...words: string[]) => vivarium(['queue', ...words], { env })
  const json = async (...words: string[]) => (await run(...words, '--json')).lines.map(line => JSON.parse(line))

  /** One item is dead, one runs, two wait and one is delayed. */
  beforeEach(async () => {
    const peers = await openPeers(1, { clientPort: { host: '127.0.0.1', port: 0 } })
    env = { VIVARIUM_SERVER: serversOf(peers) }
    zk = await peers[0]!.client({ codec: text, sessionTimeoutMs: 40_000 })
    queue = new Queue(zk, path)
    for (const value of ['dead', 'running', 'first', 'second']) await queue.put(value)
    await (await queue.take()).fail('broken')
    await queue.take()
    await queue.put('delayed', { delay: 600_000 })
  })
  afterEach(cleanUp)

  it('lists the queues below a path, and shows a pause until it is resumed', async () => {
    await new Queue(zk, '/queues-old/sms').put('hello')
    const counts = { path, waiting: 2, delayed: 1, running: 1, dead: 1 }
    expect(await json('/queues')).to.deep.equal([{ ...counts, paused: false }])
    expect(await json('pause', path)).to.deep.equal([{ path, paused: true }])
    expect(await queue.isPaused()).to.equal(true)
    const { lines } = await run()
    expect(lines.map(line => line.replace(/ +/g, ' ').replace(/since \S+Z$/, 'since TIME'))).to.deep.equal([
      'QUEUE WAITING DELAYED RUNNING DEAD PAUSED',
      '/queues-old/sms 1 0 0 0 no',
      '/queues/mails 2 1 1 1 since TIME',
    ])
    expect((await run('resume', path)).stdout).to.equal('/queues/mails is resumed\n')
    expect(await json('counts', path)).to.deep.equal([{ ...counts, paused: false }])
  })

  it('puts dead letters back, and purges without a terminal only with --yes', async () => {
    const refused = await run('purge', path)
    expect([refused.code, refused.stderr.includes('3 items'), refused.stderr.includes('--yes')]).to.deep.equal([
      64,
      true,
      true,
    ])
    expect(await json('purge', path, '--yes')).to.deep.equal([{ path, purged: 3 }])
    expect(await json('put-back', path)).to.deep.equal([{ path, putBack: 1 }])
    expect(await queue.counts()).to.deep.equal({ waiting: 1, delayed: 0, running: 1, dead: 0 })
  })

  it('discards the dead letters, without a terminal only with --yes', async () => {
    expect((await run('discard', path)).code).to.equal(64)
    expect(await json('discard', path, '--yes')).to.deep.equal([{ path, discarded: 1 }])
    expect(await queue.counts()).to.deep.equal({ waiting: 2, delayed: 1, running: 1, dead: 0 })
  })

  it('asks at a terminal, and deletes no item that was put after the question', async () => {
    const answer = async (line: string, value: string) => {
      const stdin = Object.assign(new PassThrough(), { isTTY: true })
      const command = new RunningCommand(['queue', 'purge', path], { env, stdin })
      const question = await command.line(/\[y\/N\]$/)
      await queue.put(value, { priority: 0 })
      stdin.write(line)
      return { question, ...(await command.ended) }
    }
    expect(await answer('\n', 'third')).to.include({
      question: 'Delete 3 items of /queues/mails (2 waiting, 1 delayed)? [y/N]',
      code: 1,
    })
    expect(await answer('y\n', 'unconfirmed')).to.include({ code: 0, stdout: 'deleted 4 items of /queues/mails\n' })
    expect((await queue.take()).value).to.equal('unconfirmed')
  })

  it('makes no queue of a mistyped path', async () => {
    for (const words of [['counts'], ['pause'], ['resume'], ['put-back'], ['purge', '--yes'], ['discard', '--yes']])
      expect((await run(...words, '/queues/mail')).code, `${words}`).to.equal(2)
    expect(await zk.getChildren('/queues')).to.deep.equal(['mails'])
  })
})
