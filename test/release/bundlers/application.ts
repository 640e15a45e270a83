/** An application that uses each part of the package that loads a file or a dependency late. The tools build it. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { firstValueFrom, map } from 'rxjs'
import { type Client, cbor, json, type LogFields, Peer, type PeerOptions, start, syncFolder } from 'vivarium'
import { adminHandler } from 'vivarium/http'
import { Schedule } from 'vivarium/recipes'
import { openStore } from 'vivarium/store'
import { tcp } from 'vivarium/transports/tcp'

const features = {
  disk: (dataDir: string) => restart({ id: 1, dataDir, historyKept: { ageMs: 60_000 } }),
  thread: (dataDir: string) => restart({ id: 1, dataDir, thread: true }),
  member: startMember,
  page: () => withPeer(loadPage),
  yaml: (folder: string) => withPeer(async peer => sync(await peer.client(), folder, 'a.yaml', 'burst: 1\n')),
  toml: (folder: string) => withPeer(async peer => sync(await peer.client(), folder, 'a.toml', 'burst = 1\n')),
  cron: () => withPeer(async peer => runSchedule(await peer.client())),
  start: startBoth,
  store: useStores,
  rxjs: () => withPeer(async peer => observe(await peer.client())),
}

export type Feature = keyof typeof features

/** Why each feature fails. Empty if all work. */
export type Failures = Partial<Record<Feature, string>>

export async function tryFeatures(): Promise<Failures> {
  const failures: Failures = {}
  for (const [name, use] of Object.entries(features)) {
    const first = await failureOf(use)
    if (first === undefined) continue
    // A server tries again with the next request, and a module that has thrown may then fail in another way.
    const second = await failureOf(use)
    failures[name as Feature] = first === second ? first : `two results: ${first}, then ${second}`
  }
  return failures
}

async function failureOf(use: (folder: string) => Promise<void>): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-application-'))
  try {
    await use(folder)
    return undefined
  } catch (error) {
    return String((error as Error).message).replaceAll(folder, '')
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function withPeer(use: (peer: Peer) => Promise<unknown>, options?: PeerOptions): Promise<void> {
  const peer = await Peer.open(options ?? { id: 1, dataDir: ':memory:' })
  try {
    await use(peer)
  } finally {
    await peer.close()
  }
}

async function restart(options: PeerOptions): Promise<void> {
  const open = (use: (zk: Client<unknown>) => Promise<unknown>) =>
    withPeer(async peer => use(await peer.client({ codec: cbor })), { ...options, transport: tcp({ port: 0 }) })
  await open(zk => zk.create('/kept', { name: 'kept' }))
  await open(async zk => deepStrictEqual((await zk.get('/kept')).value, { name: 'kept' }))
}

/** The client of S3 must not break a build, whether the project has it or not. No request is sent. */
async function useStores(folder: string): Promise<void> {
  const { signal } = new AbortController()
  const store = await openStore(pathToFileURL(folder).href)
  await store.write('a', Buffer.from('kept'), undefined, signal)
  strictEqual(String((await store.read('a', signal))?.data), 'kept')
  await openStore('s3://backups/shop').catch(error => match(String(error), /npm install @aws-sdk\/client-s3/))
}

async function startBoth(): Promise<void> {
  const lone = await start({ env: {}, peer: { clientPort: 0 } })
  try {
    const remote = await start({ env: { VIVARIUM_CONNECT: `127.0.0.1:${lone.peer!.clientPort!.port}` } })
    await remote.create('/a', 1).finally(() => remote.close())
    strictEqual((await lone.get('/a')).value, 1)
  } finally {
    await lone.close()
  }
}

/** It must work in any case. If it has no thread, the feature fails with the reason in its log. */
async function startMember(): Promise<void> {
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const VIVARIUM_JOIN = `127.0.0.1:${(probe.address() as AddressInfo).port}`
  await once(probe.close(), 'close')
  const env = {
    VIVARIUM_JOIN,
    VIVARIUM_VOTERS: '1',
    VIVARIUM_SECRET: 'a secret of a test',
    VIVARIUM_DATA_DIR: ':memory:',
  }
  const reasons: unknown[] = []
  const warn = (_: string, { why }: LogFields = {}) => void reasons.push(why)
  const zk = await start({ env, wait: true, logger: { debug() {}, info() {}, warn, error() {} } })
  try {
    await zk.create('/a', 1)
    ok(zk.peer!.status.thread, `it works in the main thread: ${reasons.find(Boolean)}`)
  } finally {
    await zk.close()
  }
}

async function loadPage(peer: Peer): Promise<void> {
  const server = createServer(adminHandler(peer)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const get = async (path: string) => {
    const answer = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`)
    const text = await answer.text()
    ok(answer.ok, text)
    return text
  }
  try {
    match(await get(''), /main\.js/)
    const script = await get('-/main.js')
    match(script, /createElement/)
    doesNotMatch(script, /^import /m)
  } finally {
    server.close()
  }
}

async function sync(zk: Client, folder: string, name: string, text: string): Promise<void> {
  const file = join(folder, name)
  const pass = (direction: 'toTree' | 'toFolder') => syncFolder(zk, folder, '/config', { once: true, direction })
  writeFileSync(file, text)
  const [problem] = (await pass('toTree')).problems
  ok(problem === undefined, problem?.message)
  deepStrictEqual((await zk.withCodec(json).get(`/config/${name}`)).value, { burst: 1 })
  writeFileSync(file, text + text)
  strictEqual((await pass('toTree')).problems[0]?.line, 2)
  rmSync(file)
  await pass('toFolder')
  strictEqual(readFileSync(file, 'utf8'), text)
}

async function runSchedule(zk: Client): Promise<void> {
  const ran = new AbortController()
  const schedule = await Schedule.open(zk, '/schedule', '* * * * * *')
  await schedule.run(() => ran.abort(), { signal: ran.signal })
}

/** Compiles only if the application and the package share one copy of rxjs. */
async function observe(zk: Client): Promise<void> {
  strictEqual(await firstValueFrom(zk.data$('/').pipe(map(state => state.exists))), true)
}
