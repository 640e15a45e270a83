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

  it('lists items in pages, as a table and as JSON', async () => {
    await (await queue.take()).retry({ delay: 600_000, reason: 'no\nroute' })
    const { stdout, stderr } = await run('items', path, '--limit', '2')
    const lines = stdout.trimEnd().split('\n')
    expect(lines.map(line => line.replace(/ +/g, ' ').replace(/^\S+ \d+ (\w+ \w+) \S+Z/, '$1'))).to.deep.equal([
      'ID REVISION STATUS TIME DELIVERIES VALUE LAST ERROR',
      'delayed due 0 delayed',
      'running taken 1 running',
    ])
    const [retried, second] = await json('items', path, '--after', /--after (\S+)/.exec(stderr)![1]!)
    expect([retried.lastError, second.value, second.status]).to.deep.equal(['no\nroute', 'second', 'waiting'])
    expect(Date.parse(retried.dueAt) - Date.parse(retried.putAt)).to.be.within(599_000, 660_000)
    expect((await json('items', path, '--status', 'running')).map(({ value }) => value)).to.deep.equal(['running'])
    expect((await run('items', path, '--status', 'dead')).code).to.equal(64)
  })

  it('removes one item, a running one only with --running, and no later put of its key', async () => {
    const codeOf = async (...words: string[]) => (await run('remove', path, ...words)).code
    const [{ id }] = await json('items', path, '--status', 'running')
    expect([await codeOf(id), await codeOf(id, '--yes')]).to.deep.equal([64, 5])
    expect(await json('remove', path, id, '--yes', '--running')).to.deep.equal([{ path, removed: id }])
    expect(await codeOf(id, '--yes')).to.equal(2)
    await queue.put('old', { key: 'a' })
    const old = (await json('items', path)).at(-1)
    await queue.put('new', { key: 'a' })
    expect([await codeOf(old.id, '--yes'), await codeOf(old.id, old.revision, '--yes')]).to.deep.equal([64, 4])
    expect(await codeOf(old.id, (await json('items', path)).at(-1).revision, '--yes')).to.equal(0)
    expect(await queue.counts()).to.deep.equal({ waiting: 2, delayed: 1, running: 0, dead: 1 })
  })

  it('finds an item by its key, labels the value of a later put, and says that this stays', async () => {
    await queue.put('stuck', { key: 'album 7', priority: 0 })
    await queue.take()
    await queue.put('newer', { key: 'album 7' })
    const { stdout, stderr } = await run('items', path, '--key', 'album 7')
    expect(stdout).to.match(/^ID .*\n\S+ +\d+ +running .* next: newer *\n$/)
    expect(stderr).to.include('the value of a later put')
    const [{ id, revision, hasLaterPut }] = await json('items', path, '--key', 'album 7')
    expect(hasLaterPut).to.equal(true)
    const removed = await run('remove', path, id, revision, '--running', '--yes')
    expect(removed.stdout).to.match(/^ended the run of .* The later put of its key stays\n$/)
    const none = await run('items', path, '--key', 'album 7', '--status', 'running')
    expect([none.stdout, none.stderr.includes('The item of this key is waiting')]).to.deep.equal(['', true])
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
