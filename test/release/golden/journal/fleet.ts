/**
 * The fleet whose store lies beside this file. `node test/release/golden/journal/fleet.ts NAME` adds one.
 * It has crashed when only the journal had its last writes, which set `/count` to 1, 2 and 3.
 */
import assert from 'node:assert'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Peer, type PeerOptions, text } from '../../../../lib/index.ts'
import { openStore, type Store } from '../../../../lib/store/index.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'
import { eventually } from '../../../support/until.ts'

export const here = import.meta.dirname
export const SECRET = 'the secret of the fleet with a journal'

export function openMember(directory: string, options: Partial<PeerOptions> = {}): Promise<Peer> {
  return Peer.open({
    ensemble: 'golden',
    store: pathToFileURL(directory).href,
    storeSecret: SECRET,
    bootstrap: 'single',
    dataDir: ':memory:',
    historyKept: { paths: ['/count'] },
    transport: memory({ network: memoryNetwork(), name: 'golden' }),
    ...options,
  })
}

/** Leaves in `crashed` what a crash would. Its small objects keep the journal small. */
export async function makeCrashed(crashed: string): Promise<void> {
  const running = `${crashed}.running`
  const real = await openStore(pathToFileURL(running).href)
  let [hasJournal, onlyFrames] = [false, false]
  const writes: Promise<unknown>[] = []
  const inPlace = real.traits!.inPlace!
  const store: Store = {
    maxBytes: 16 * 1024,
    read: (...call) => real.read(...call),
    delete: (...call) => real.delete(...call),
    write(...call) {
      if (onlyFrames) return Promise.reject(new Error('only the journal takes writes'))
      const writing = real.write(...call)
      writes.push(writing)
      return writing
    },
    processes: real.processes,
    traits: { inPlace: { ...inPlace, open: name => inPlace.open(name).finally(() => (hasJournal = true)) } },
    close: () => real.close!(),
  }
  {
    await using peer = await openMember(running, { store })
    const zk = await peer.client({ codec: text })
    await zk.create('/count', '0')
    await eventually(() => zk.set('/', '').then(() => assert(hasJournal)))
    onlyFrames = true
    await Promise.allSettled(writes)
    for (const count of ['1', '2', '3']) await zk.set('/count', count)
    cpSync(running, crashed, { recursive: true, filter: path => !/vivarium\.(processes|tmp)/.test(path) })
    onlyFrames = false
  }
  rmSync(running, { recursive: true })
}

if (import.meta.main) await makeCrashed(join(here, process.argv[2]!))
