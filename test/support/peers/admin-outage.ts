/** Every control of the admin page while the store is down: in a member, and as `vivarium admin` serves it. */
import { expect } from 'chai'
import { type Client, durable, Peer, text } from '../../../lib/index.ts'
import { serveRemote } from '../../../lib/monitoring/admin/peer-source.ts'
import { queueChanges } from '../../../lib/monitoring/admin/queue-changes.ts'
import { Queue } from '../../../lib/recipes/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import type { FailingStore } from '../stores/outages.ts'
import { eventually } from '../until.ts'
import { type Answer, later, listen, outcomeOf, Site, serve, TOKEN } from './admin-site.ts'
import { loggerWith } from './loggers.ts'

const secret = 'the secret of this test'
/** A page outside a member cannot create the ephemeral znodes of these changes while the store is down. */
const NEED_STORE = ['purge-1', 'put-back-all-1', 'discard-all-1', 'remove-1']

/** A control whose data are prepared. */
interface Control {
  use(): Promise<Answer>
  isMade(): Promise<boolean>
}

function controlsOf(zk: Client<string>, site: Site): Record<string, (path: string) => Promise<Control>> {
  const seen = async (path: string) => {
    const { version, mzxid } = await site.view('value', { path })
    return { path, version: `${version}`, mzxid }
  }
  const has = (path: string, value?: string) => async () =>
    (await zk.get(path, { fresh: true }).catch(() => undefined))?.value === value
  const ofZnode = (name: string, result: string | undefined) => async (path: string) => {
    await zk.create(path, 'first')
    const { mzxid: zxid } = await seen(path)
    await zk.set(path, 'second')
    const parameters = { ...(await seen(path)), zxid }
    return { use: () => site.change(name, parameters, 'third'), isMade: has(path, result) }
  }
  /** The queue has one waiting item and one dead letter. `result` has the counts of both after the change. */
  const ofQueue = (name: string, result: string) => async (path: string) => {
    const queue = new Queue(zk, path)
    await queue.putAll(['dead', 'waiting'])
    await (await queue.take()).fail('broken')
    if (name === 'resume') await queue.pause()
    const { queue: shown, rows } = await site.view('letters', { path })
    const parameters = { path, id: rows[0]!.id, limit: '1', upTo: shown!.upTo[name === 'purge' ? 'items' : 'letters'] }
    if (name === 'remove') {
      const { id, revision } = (await site.view('items', { path, status: 'waiting' })).rows[0]!
      Object.assign(parameters, { id, revision })
    }
    const isMade = async () => {
      const { waiting, dead } = await queue.counts()
      return `${waiting} ${dead}${(await queue.isPaused()) ? ' paused' : ''}` === result
    }
    return { use: () => site.change(name, parameters), isMade }
  }
  return {
    create: async path => ({ use: () => site.change('create', { path }, 'new'), isMade: has(path, 'new') }),
    set: ofZnode('set', 'third'),
    delete: ofZnode('delete', undefined),
    restore: ofZnode('restore', 'first'),
    async undelete(path) {
      await zk.create(path, 'first')
      const { mzxid: zxid } = await seen(path)
      await zk.delete(path)
      return { use: () => site.change('restore', { path, zxid }), isMade: has(path, 'first') }
    },
    pause: ofQueue('pause', '1 1 paused'),
    resume: ofQueue('resume', '1 1'),
    purge: ofQueue('purge', '0 1'),
    'put-back': ofQueue('put-back', '2 0'),
    'put-back-all': ofQueue('put-back-all', '2 0'),
    discard: ofQueue('discard', '1 0'),
    'discard-all': ofQueue('discard-all', '1 0'),
    remove: ofQueue('remove', '0 1'),
  }
}

export async function serveByStore(servers: string): Promise<Site> {
  const service = await serveRemote({ servers, options: { secret, logger: loggerWith() } }, { token: TOKEN })
  later(() => service.close())
  return new Site(`${await listen((request, response) => void service.handle(request, response))}/`)
}

function verdictOf(answer: Answer): string {
  const { warning, isInDoubt } = JSON.parse(answer.text)
  return `${outcomeOf(answer)}${warning ? ', not stored' : ''}${isInDoubt ? ', in doubt' : ''}`
}

/** Each change is made and called unstored, or is refused. One is taken back. `cleanUp` closes what this opens. */
export async function expectClearOutcomes({ store, setDown }: FailingStore): Promise<void> {
  const transport = tcp({ host: '127.0.0.1', port: 0, secret })
  const options = { store, transport, historyKept: {}, logger: loggerWith() }
  const peer = await Peer.open({ ...options, dataDir: ':memory:', bootstrap: 'single' })
  later(() => peer.close())
  later(() => setDown(false))
  const zk = await peer.client({ codec: text, durable: false, sessionTimeoutMs: 40_000 })
  await durable(zk, () => zk.create('/value', '8'))
  const sites = [await serve(peer), ...(typeof store === 'string' ? [await serveByStore(store)] : [])]
  const controls = new Map<string, Control>()
  for (const [index, site] of sites.entries()) {
    await site.view('ensemble')
    const all = controlsOf(zk, site)
    expect(all).to.include.keys(Object.keys(queueChanges))
    for (const [name, prepare] of Object.entries(all))
      controls.set(`${name}-${index}`, await prepare(`/${name}-${index}`))
  }
  await durable(zk)

  await setDown(true)
  const outcomes: Promise<unknown[]>[] = []
  for (const [name, { use, isMade }] of controls) {
    const wasMade = await isMade()
    let isAnswered = false
    const answer = use().finally(() => (isAnswered = true))
    outcomes.push(answer.then(async each => [name, wasMade, verdictOf(each), await isMade()]))
    // Only the waits for the store overlap. An operator does not open a dozen sessions at once.
    await eventually(async () => expect(isAnswered || (await isMade())).to.equal(true), 60_000)
  }
  expect(await Promise.all(outcomes)).to.deep.equal(
    [...controls.keys()].map(name =>
      NEED_STORE.includes(name) ? [name, false, '503 THROTTLED_OP', false] : [name, false, '200, not stored', true],
    ),
  )

  const [own, remote = own] = sites as [Site, Site?]
  const seen = async () => {
    const { version, mzxid } = await own.view('value', { path: '/value' })
    return { path: '/value', version: `${version}`, mzxid }
  }
  const first = await seen()
  const saves = [
    await own.change('set', first, '20'),
    await remote.change('set', first, '21'),
    await remote.change('check', first, '8'),
    await remote.change('set', await seen(), '8'),
  ]
  expect(saves.map(verdictOf)).to.deep.equal(['200, not stored', '409 BAD_VERSION', '200', '200, not stored'])

  await setDown(false)
  expect((await durable(zk, () => zk.get('/value'), { timeout: 60_000 })).value).to.equal('8')
  for (const { use, isMade } of NEED_STORE.flatMap(name => controls.get(name) ?? [])) {
    await eventually(async () => expect(outcomeOf(await use())).to.equal('200'), 60_000)
    expect(await isMade()).to.equal(true)
  }
}
