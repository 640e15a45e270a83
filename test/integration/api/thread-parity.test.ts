/** One program runs with and without a thread. Its results, events, errors and JSON forms are equal. Needs a build. */
import { expect } from 'chai'
import { firstValueFrom, type Observable } from 'rxjs'
import type * as Library from '../../../lib/index.ts'
import type * as Recipes from '../../../lib/recipes/index.ts'
import { builtEntry } from '../../support/built.ts'

const { start, op, raw, json, OPEN_ACL_UNSAFE } = await builtEntry<typeof Library>()
const { Counter, Lock, Queue } = await builtEntry<typeof Recipes>('recipes')

/** Times, session ids and digests differ from run to run, and have many digits. So do names with a UUID. */
const steady = (text: string) => text.replace(/[0-9a-f-]{36,}|-?\d{13,}|0x[0-9a-f]{12,}/g, '…')

/** All that a program can see of a value: classes, hidden properties, and whether it is frozen. */
function formOf(value: unknown, show: (leaf: unknown) => string): unknown {
  if (typeof value === 'function') return 'function'
  if (typeof value !== 'object' || value === null) return show(value)
  const kind = `${Object.isFrozen(value) ? 'frozen ' : ''}${value.constructor?.name}`
  if (Symbol.iterator in value) return [kind, ...Array.from(value as Iterable<unknown>, each => formOf(each, show))]
  const names = Object.getOwnPropertyNames(value).filter(name => name !== 'stack')
  const label = (name: string) => (Object.keys(value).includes(name) ? name : `hidden ${name}`)
  return { [kind]: Object.fromEntries(names.map(name => [label(name), formOf(Reflect.get(value, name), show)])) }
}

const exactly = (value: unknown) => ({
  form: formOf(value, leaf => `${typeof leaf} ${steady(String(leaf))}`),
  json: typeof value === 'object' && steady(JSON.stringify(value)),
})
/** For measurements. */
const typesOf = (value: unknown) => formOf([value, JSON.parse(JSON.stringify(value))], leaf => typeof leaf)
const withoutStalls = (status: Library.StatusReport) => Object.assign(status, { stalls: { longestMs: 0 } })

async function transcript(thread: boolean): Promise<Record<string, unknown>> {
  const events: Record<string, unknown[]> = {}
  const record = (name: string) => {
    events[name] = []
    return (event: unknown) => void events[name]!.push(exactly(event))
  }
  const audited: unknown[] = []
  const audit = (event: unknown) => audited.push(event)
  const options = { thread, historyKept: { changes: 100 }, audit, auditWrites: true }
  const env = { VIVARIUM_EPOCH_FROM_CLOCK: '0', VIVARIUM_LOG_LEVEL: 'error' }
  await using zk = await start({ env, codec: raw, wait: true, sessionTimeoutMs: 40_000, peer: options })
  const peer = zk.peer!
  const { view } = peer
  expect(peer.status.thread).to.equal(thread)
  await zk.create('/a', Buffer.from('one'))
  const first = view.zxid
  const streams: Record<string, Observable<unknown>> = {
    data$: zk.data$('/a'),
    exists$: zk.exists$('/a/b'),
    children$: zk.children$('/a'),
    subtree$: zk.subtree$('/a'),
    events$: zk.events$('/a', { recursive: true }),
    changes$: zk.changes$('/a'),
    state$: zk.state$,
    session$: zk.session$,
    memberList$: zk.memberList$(),
    leader$: peer.leader$,
  }
  for (const [name, stream] of Object.entries(streams)) {
    const note = record(name)
    // A token holds a time.
    const next = (event: unknown) => note(name === 'changes$' ? Object.assign(event as object, { token: '' }) : event)
    stream.subscribe({ next, error: note, complete: () => note('complete') })
  }
  const mirror = await zk.mirror('/a')
  const queue = new Queue(zk.withCodec(json), '/queue')
  const calls: Record<string, () => unknown> = {
    sync: () => zk.sync(),
    create: () => zk.create('/a/b', Buffer.alloc(600, 1), { ephemeral: true }),
    sequential: () => zk.create('/a/n-', undefined, { sequential: true }),
    set: () => zk.set('/a', Buffer.from('two')),
    update: () => zk.update('/a', () => Uint8Array.of(3)),
    setAcl: () => zk.setAcl('/a', OPEN_ACL_UNSAFE),
    multi: () => zk.multi([op.create('/c'), op.set('/c', Uint8Array.of()), op.check('/c', { version: 1 })]),
    transact: () => zk.transact(tx => tx.get('/a/b')),
    get: () => Promise.all(['/a', '/a/b', '/c', '/'].map(path => zk.get(path))),
    exists: () => Promise.all([zk.exists('/a'), zk.exists('/none')]),
    getChildren: () => zk.getChildren('/a'),
    getAcl: () => zk.getAcl('/a'),
    getEphemerals: () => zk.getEphemerals(),
    countDescendants: () => zk.countDescendants('/a'),
    multiRead: () => zk.multiRead([op.get('/a/b'), op.getChildren('/a'), op.get('/none')]),
    walk: () => zk.walk('/a').next(),
    history: () => zk.history('/a/b'),
    getAt: () => zk.getAt('/a', first),
    diff: () => zk.diff(first, view.zxid, '/a'),
    addAuth: () => zk.addAuth('digest', 'ada:secret'),
    whoAmI: () => zk.whoAmI(),
    memberList: async () => [await zk.memberList(), peer.memberList],
    mirror: () => [mirror.snapshot(), mirror.znode('b')],
    view: () => ['/a', '/a/b', '/none'].map(at => [view.get(at)?.data, view.get(at)?.stat, view.children(at)]),
    'view as JSON': () => JSON.stringify(view.get('/a')),
    delete: () => zk.delete('/a/b'),
    'NO_NODE of get': () => zk.get('/none'),
    'NODE_EXISTS of multi': () => zk.multi([op.create('/d'), op.create('/a')]),
    'BAD_VERSION of set': () => zk.set('/a', undefined, { version: 99 }),
    'DATA_TOO_LARGE of set': () => zk.set('/a', new Uint8Array(2 ** 21)),
    'BAD_OPTIONS of replaceCertificates': () => peer.replaceCertificates(),
    'RECONFIG_DISABLED of an empty change': () => peer.reconfigure({}),
    status: () => typesOf(withoutStalls(peer.status)),
    status$: async () => typesOf(withoutStalls(await firstValueFrom(peer.status$))),
    members$: async () => typesOf(await firstValueFrom(peer.members$)),
    health: () => typesOf({ ...peer.health(), reasons: [], causes: [] }),
    backup: async () => typesOf(await peer.backup(new WritableStream())),
    // Before the recipes, whose timers write at any moment.
    audit: () => audited,
    lock: () => new Lock(zk, '/lock').run(({ fence, path }) => ({ fence, path })),
    counter: () => new Counter(zk, '/counter').add(2),
    queue: () => queue.put({ a: 1 }).then(async () => (await queue.take()).value),
  }
  const results: Record<string, unknown> = {}
  for (const [name, call] of Object.entries(calls)) {
    const [outcome] = await Promise.allSettled([call()])
    const error = outcome.status === 'rejected' ? outcome.reason : undefined
    expect(error?.code ?? error, name).to.equal(/^[A-Z_]+/.exec(name)?.[0])
    results[name] = exactly(outcome.status === 'fulfilled' ? outcome.value : error)
    // A state stream reads again after an event, and skips a state if the next write comes first.
    await zk.sync().then(() => zk.sync())
  }
  await zk.close()
  return { ...results, ...events, closed: exactly([peer.health(), await zk.get('/').catch(error => error)]) }
}

describe('the public API', () => {
  it('gives the same results, events and JSON forms with and without a thread', async () => {
    const inMainThread = await transcript(false)
    for (const [name, found] of Object.entries(await transcript(true)))
      expect(found, name).to.deep.equal(inMainThread[name])
  })
})
