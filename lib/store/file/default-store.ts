/**
 * What the store in the default folder of `start()` adds to any other in a directory. It has no operator, and tools
 * such as `git clean` delete it while its processes run.
 * - Its processes listen on loopback, so one in another network is refused while that fleet shows life.
 * - A process whose lock was deleted has ended if it does not run on this host, and makes no new lock for a while.
 * - No call succeeds, or makes a folder, once the project's folder is gone.
 */
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ZooKeeperError } from '../../model/errors.ts'
import { RECORD_REPAIR_MS } from '../../model/timing.ts'
import { systemClock } from '../../platform/clock.ts'
import type { DefaultFolder, ProcessState, Store } from '../store.ts'
import { FileProcesses, PROCESSES } from './file-processes.ts'
import { fileKeeper } from './folder-files.ts'
import { SILENT_MS } from './life-signs.ts'
import { watchProject } from './project-folder.ts'
import type { FleetsOfHost } from './running-fleets.ts'

/** A process in another network may be about to end, and a free lock is held briefly by each process that tries it. */
const REFUSE_AFTER_MS = 2000
const SHARE =
  'To share the data, give all processes VIVARIUM_STORE, VIVARIUM_SECRET and a VIVARIUM_ADDRESS that the others reach. ' +
  'For data of its own, give this one another VIVARIUM_ENSEMBLE, or VIVARIUM_DATA_DIR=:memory:'

export async function inDefaultFolder(store: Store, url: string, fleets: FleetsOfHost): Promise<Store> {
  const [whyGone, keepFiles] = [await watchProject(url), fileKeeper(url)]
  const folder = new FolderProcesses(fileURLToPath(url), fleets)
  const checkProject = async (): Promise<void> => {
    const why = await whyGone()
    if (why !== undefined) throw new Error(why)
  }
  const inProject = async <T>(call: () => Promise<T>): Promise<T> => {
    await checkProject()
    const result = await call()
    await checkProject()
    return result
  }
  await keepFiles()
  return {
    ...store,
    read: (...given) => inProject(() => store.read(...given)),
    write: (name, data, expected, signal) =>
      inProject(async () => {
        if (expected === undefined) await keepFiles()
        return store.write(name, data, expected, signal)
      }),
    delete: (...given) => inProject(() => store.delete(...given)),
    processes: {
      ...store.processes,
      register: signal => inProject(async () => (folder.own = await store.processes!.register(signal))),
      stateOf: id => inProject(() => folder.stateOf(id)),
    },
    traits: {
      ...store.traits,
      runningFleets: { announce: () => fleets.announce(), isOnThisHost: () => fleets.isOnThisHost(), folder },
    },
  }
}

export class FolderProcesses implements DefaultFolder {
  own: string | undefined
  readonly #directory: string
  readonly #processes: FileProcesses
  readonly #fleets: Pick<FleetsOfHost, 'isOnThisHost'>
  readonly #now: () => number
  readonly #openedAt: number
  /** By id, for the processes whose lock was missing at the last look. */
  readonly #missingSince = new Map<string, number>()
  /** The same for those that ran in another network. */
  #apartSince = new Map<string, number>()

  constructor(directory: string, fleets: Pick<FleetsOfHost, 'isOnThisHost'>, now = systemClock().now) {
    this.#directory = directory
    this.#processes = new FileProcesses(join(directory, PROCESSES), { now })
    this.#fleets = fleets
    this.#now = now
    this.#openedAt = now()
  }

  async stateOf(id: string): Promise<ProcessState> {
    if (id === this.own) return 'running'
    const state = await this.#processes.stateOf(id)
    const since = this.#missingSince.get(id) ?? this.#now()
    this.#missingSince.delete(id)
    if (state !== 'missing') return state
    // A debugger may hold it.
    if (await this.#fleets.isOnThisHost(id)) return 'running'
    if (this.#now() - since >= SILENT_MS || (await this.#processes.staysSilent(id))) return this.#processes.end(id)
    this.#missingSince.set(id, since)
    return 'missing'
  }

  async isDeserted(): Promise<boolean> {
    return this.#now() - this.#openedAt >= RECORD_REPAIR_MS && !(await this.#fleets.isOnThisHost())
  }

  async refuseOtherNetwork(ids: readonly string[]): Promise<void> {
    // The questions for the proofs report a failure.
    const areApart = await Promise.all(ids.map(id => this.#processes.runsInOtherNetwork(id).catch(() => false)))
    const now = this.#now()
    this.#apartSince = new Map(ids.filter((_, at) => areApart[at]).map(id => [id, this.#apartSince.get(id) ?? now]))
    if ([...this.#apartSince.values()].every(since => now - since < REFUSE_AFTER_MS)) return
    const folder = dirname(this.#directory)
    const why = `a process in another container or network uses ${folder}, and this one cannot reach it`
    throw new ZooKeeperError('BAD_OPTIONS', `start: ${why}. ${SHARE}`)
  }
}
