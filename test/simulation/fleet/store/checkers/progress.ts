/**
 * Those who do not have a fault make progress while it lasts. A story begins the fault, and names them.
 * Each of them must complete each task in every round, so one success before the fault takes hold is not enough.
 */
import { withoutStoreWait } from '../../../../../lib/client/calls/recipe-calls.ts'
import type { Client } from '../../../../../lib/client/client.ts'
import { ZooKeeperError } from '../../../../../lib/model/errors.ts'
import { Lock } from '../../../../../lib/recipes/index.ts'
import type { Instance } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'

const LOCK = '/progress'
const ROUNDS = 3
const PAUSE_MS = 1000
const CALL = { timeout: 3000 }

export interface Progress {
  /** The instances that do not have the fault. Each must write, and get a lock. */
  readonly instances: readonly Instance[]
  /** False if the fault leaves no voter that can upload. Otherwise writes that wait must succeed too. */
  readonly isDurable: boolean
  /** Clients in other processes. Each asks for the same lock, which may fail, and must then read and write. */
  readonly workers?: readonly Client[]
  /** Whether a new instance must start and write. It stops afterwards. */
  readonly starts?: boolean
  /** The limit of each task. @default 30000 */
  readonly withinMs?: number
}

/** Reports a violation of the row if a task is not completed in time. It heals nothing. */
export async function makesProgress(fleet: StoredFleet, row: string, progress: Progress): Promise<void> {
  const { instances, isDurable, workers = [], starts, withinMs = 30_000 } = progress
  const processes = instances.map(({ running }) => running?.process)
  // The exit of a program after a failed write is a second fault, and ends the check.
  const hasExit = () => fleet.setting.program === 'exits' && !processes.every(each => each?.alive)

  async function completes(problem: string, task: () => Promise<unknown>): Promise<void> {
    let last: string | undefined = 'no answer'
    const attempt = async (): Promise<void> => {
      while (last !== undefined && !hasExit()) {
        last = await task().then(() => undefined, messageOf)
        await fleet.pass(100)
      }
    }
    attempt().catch(fleet.verdict.fail)
    await fleet.until(row, () => !hasExit() && last && `${problem} while the fault lasts (${last})`, withinMs)
  }

  async function ofInstance(instance: Instance): Promise<void> {
    await completes(`${instance} takes no write`, async () => write(clientOf(instance)))
    await completes(`${instance} gets no lock`, async () => lock(clientOf(instance)))
    if (isDurable) await completes(`${instance} has no durable write`, () => writeDurably(instance))
  }

  async function ofWorker(zk: Client): Promise<void> {
    await completes('the call of a worker for a lock does not end', () => lock(zk).catch(messageOf))
    await completes('a worker cannot read', () => zk.exists(LOCK, CALL))
    await completes('a worker takes no write', () => write(zk))
  }

  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all([...workers.map(ofWorker), ...instances.map(ofInstance)])
    await fleet.pass(PAUSE_MS)
  }
  if (starts) {
    const added = fleet.add(1)
    await ofInstance(added[0]!)
    await fleet.stop(added)
  }
  if (!hasExit()) fleet.count('checks of progress')
}

function clientOf({ zk }: Instance): NonNullable<Instance['zk']> {
  if (zk?.peer === undefined) throw new ZooKeeperError('CLOSED', 'the instance has not started')
  return zk
}

function write(zk: Client): Promise<unknown> {
  return withoutStoreWait(zk).create('/progress-', undefined, { ...CALL, sequential: true })
}

function lock(zk: Client): Promise<void> {
  return new Lock(zk, LOCK, { name: 'progress' }).run(() => {}, CALL)
}

/** The application's own client may have `durable: false`. */
async function writeDurably(instance: Instance): Promise<void> {
  const zk = await clientOf(instance).peer!.client()
  try {
    await zk.create('/progress-', undefined, { timeout: 10_000, sequential: true })
  } finally {
    await zk.close()
  }
}

function messageOf(error: unknown): string {
  if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL') throw error
  return error.message
}
