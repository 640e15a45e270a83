/**
 * One member of the ensemble, in a process of its own. It has:
 * - a peer with its data on disk
 * - a group membership, which shows that the member is present
 * - the configuration as an observable
 *
 * One of the members keeps the configuration in sync with the folder.
 * Run by main.ts: `node member.js <id> <options as JSON>`.
 */
import { readSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { skip } from 'rxjs'
import { type Client, type FolderPass, json, Peer, syncFolder } from 'vivarium'
import { Group, lead } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'
import { describeChanges } from './json-changes.ts'
import type { JobOptions } from './options.ts'
import { type FromMember, MEMBER_IDS, type ToMember } from './protocol.ts'

const SYNC_EVERY_MS = 100

const id = Number(process.argv[2])
const { dataDir, basePort, configDir } = JSON.parse(process.argv[3]!) as JobOptions
const send = (message: FromMember) => process.connected && process.send?.(message)
const say = (text: string) => send({ kind: 'line', text })

const leaving = new AbortController()
let peer: Peer | undefined
let session: Promise<void> = Promise.resolve()

// Ctrl-C reaches the whole process group, but only the supervisor acts on it. Without a supervisor the member exits.
process.on('SIGINT', () => {})
process.on('SIGUSR2', () => send({ kind: 'freeze' }))
process.on('disconnect', () => void end())
process.on('message', (message: ToMember) => {
  if (message.kind === 'freeze') freeze()
  else if (message.kind === 'leave') void leave().then(() => send({ kind: 'left' }))
  else void end()
})
const begun = begin()

/**
 * The other members see what they would see after SIGSTOP: open connections and no answer. Unlike SIGSTOP, a blocking
 * read works on Windows, and it ends when the supervisor dies.
 */
function freeze(): void {
  readSync(0, Buffer.alloc(1))
}

async function begin(): Promise<void> {
  try {
    peer = await Peer.open({
      id,
      dataDir: join(dataDir, String(id)),
      transport: tcp({ port: basePort + id }),
      members: Object.fromEntries(MEMBER_IDS.map(member => [member, `tcp://127.0.0.1:${basePort + member}`])),
    })
  } catch (error) {
    say(`cannot open: ${(error as Error).message}`)
    process.exitCode = 1
    return process.disconnect!()
  }
  const opened = peer
  const report = () => send({ kind: 'status', status: statusOf(opened) })
  const reporter = setInterval(report, 250)
  peer.status$.subscribe({ next: report, complete: () => clearInterval(reporter) })
  if (!leaving.signal.aborted) session = live(opened)
}

/** Resolves when this member leaves. A member that was away for too long continues with a new session. */
async function live(peer: Peer): Promise<void> {
  const { signal } = leaving
  let zk: Client<unknown> | undefined
  try {
    await peer.serving({ signal })
    zk = await peer.client({ codec: json, sessionTimeoutMs: 4000, onExpiry: 'renew', signal })
    zk.session$.pipe(skip(1)).subscribe(() => say('session expired, continues with a new one'))
    showMembers(zk)
    showConfiguration(zk)
    void keepCalling(zk)
    await new Group(zk, '/members').join({ name: String(id), data: { pid: process.pid } }, { signal })
    await lead(zk, '/config-writer', lease => follow(zk!, lease.signal), { signal })
  } catch (error) {
    if (!signal.aborted) say(`stops: ${(error as Error).message}`)
  } finally {
    await zk?.close()
  }
}

/** Stands for the calls of a busy service. A member notices a silent leader soonest while it waits for an answer. */
async function keepCalling(zk: Client<unknown>): Promise<void> {
  while (!leaving.signal.aborted) {
    // A call fails only while the member has no leader or no session, and other lines say so.
    await zk.sync().catch(() => {})
    await pause(SYNC_EVERY_MS, undefined, { ref: false })
  }
}

async function follow(zk: Client<unknown>, signal: AbortSignal): Promise<void> {
  const report = ({ problems, kept }: FolderPass): void => {
    for (const { message } of problems) say(message)
    for (const path of kept) say(`${path} was changed by another client, and stays until its file changes`)
  }
  await syncFolder(zk, configDir, '/config', { signal, report })
}

function showMembers(zk: Client<unknown>): void {
  new Group(zk, '/members').members$.subscribe(members => say(`members: ${members.map(({ name }) => name).join(', ')}`))
}

function showConfiguration(zk: Client<unknown>): void {
  const seen = new Map<string, { readonly mzxid: bigint; readonly value: unknown }>()
  let loaded = false
  zk.subtree$('/config').subscribe({
    next: ({ znodes, zxid, stale }) => {
      if (stale) return
      const now = Date.now()
      for (const [path, { value, stat }] of znodes) {
        const before = seen.get(path)
        if (before?.mzxid === stat.mzxid) continue
        seen.set(path, { mzxid: stat.mzxid, value })
        if (!loaded || value === undefined) continue
        say(
          `${path}: ${describeChanges(before?.value, value)}  zxid ${hexadecimal(stat.mzxid)}, ${now - stat.mtime} ms after it was proposed`,
        )
      }
      for (const path of seen.keys()) {
        if (znodes.has(path)) continue
        seen.delete(path)
        say(`${path}: deleted  zxid ${hexadecimal(zxid)}`)
      }
      if (!loaded && seen.size > 0) {
        loaded = true
        say(`configuration: ${[...seen.values()].filter(({ value }) => value !== undefined).length} values`)
      }
    },
    error: (error: Error) => say(`the configuration cannot be shown: ${error.message}`),
  })
}

function statusOf({ status }: Peer) {
  const { role, leader, epoch, serving, applied } = status
  return { role, leader, epoch, serving, zxid: hexadecimal(applied), counter: Number(applied & 0xffffffffn) }
}

async function leave(): Promise<void> {
  leaving.abort()
  await session
}

async function end(): Promise<void> {
  await leave()
  await begun // a peer that is still opening cannot be closed yet
  await peer?.close()
  if (process.connected) process.disconnect!()
}

function hexadecimal(zxid: bigint): string {
  return `0x${zxid.toString(16)}`
}
