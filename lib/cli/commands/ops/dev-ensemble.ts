/** The ensemble of `vivarium dev`: peers in one process, linked in memory, each with a client port. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { combineLatest, fromEvent, takeUntil } from 'rxjs'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'
import { Peer } from '../../../peer.ts'
import { hostAndPort } from '../../../zookeeper/server/listening.ts'
import { refuse } from '../../command.ts'

interface DevOptions {
  readonly size: number
  /** The client port of the first peer. 0 picks free ports. */
  readonly port: number
  readonly host: string
  readonly dataDir: string | undefined
  readonly signal: AbortSignal
}

type Ready = (peers: readonly { readonly id: number; readonly server: string; readonly role: string }[]) => void

/** Calls `ready` once, when all peers serve. Resolves after the signal. Rejects if a peer cannot start, or fails. */
export async function runEnsemble({ size, port, host, dataDir, signal }: DevOptions, ready: Ready): Promise<void> {
  const ids = Array.from({ length: size }, (_, index) => index + 1)
  const members = Object.fromEntries(ids.map(id => [id, `memory://${id}`]))
  const network = memoryNetwork()
  const directories = dataDir === undefined ? [] : directoriesIn(dataDir, ids)
  const peers: Peer[] = []
  try {
    for (const [index, id] of ids.entries()) {
      const clientPort = { host, port: port === 0 ? 0 : port + index, fourLetterWords: ['*'] }
      const transport = memory({ network, name: `${id}` })
      peers.push(await Peer.open({ id, members, transport, clientPort, dataDir: directories[index] ?? ':memory:' }))
    }
    if (!signal.aborted) await supervise(peers, signal, ready)
  } finally {
    await Promise.all(peers.map(peer => peer.close()))
  }
}

function supervise(peers: readonly Peer[], signal: AbortSignal, ready: Ready): Promise<void> {
  let isReady = false
  return combineLatest(peers.map(peer => peer.status$))
    .pipe(takeUntil(fromEvent(signal, 'abort')))
    .forEach(statuses => {
      for (const { error } of statuses) if (error !== undefined) throw error
      if (isReady || !statuses.every(({ serving }) => serving)) return
      isReady = true
      ready(peers.map(({ id, clientPort, status }) => ({ id, server: hostAndPort(clientPort!), role: status.role })))
    })
}

/** Refuses to resize the ensemble: its new quorums might lack committed writes. */
function directoriesIn(dataDir: string, ids: readonly number[]): string[] {
  const found = existsSync(dataDir) ? readdirSync(dataDir).filter(name => /^peer-\d$/.test(name)).length : 0
  if (found > 0 && found !== ids.length)
    refuse(`${dataDir} has the data of vivarium dev ${found}; use that number, or another directory`)
  const directories = ids.map(id => join(dataDir, `peer-${id}`))
  for (const directory of directories) mkdirSync(directory, { recursive: true, mode: 0o700 })
  return directories
}
