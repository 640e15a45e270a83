/** What `vivarium bench` loads: members that it starts, or a new chroot of a running fleet. */
import { randomBytes } from 'node:crypto'
import { statfsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { hasCode } from '../../model/errors.ts'
import type { BenchCall } from './flags.ts'
import { freePorts } from './free-ports.ts'
import type { Plan, Settings } from './plan.ts'
import { Processes } from './processes.ts'

export interface Target {
  readonly processes: Processes
  /** Of the members, from number 1 on. */
  readonly names: readonly string[]
  /** The run stops at this many failed calls. */
  readonly errorsMax: number
  readonly notes: readonly string[]
}

/** Gets the target, which ends with the promise. */
type Use = (target: Target) => Promise<void>

const START = { ms: 60_000, message: 'the members have not started within a minute' }
const FLEET_ERRORS_MAX = 10
const DELETE_ATTEMPTS = 3
/** The `type` of statfs(2) on Linux. */
const TMPFS = 0x01021994

export async function withOwnMembers(call: BenchCall, plan: Plan, settings: Settings, use: Use): Promise<void> {
  const { voters, observers, transport, disk } = settings
  const ids = Array.from({ length: voters + observers }, (_, index) => index + 1)
  const ports = await freePorts(ids.length)
  const needsFolder = disk !== undefined || transport === 'ipc' || plan.hasStore
  const folder = needsFolder ? await mkdtemp(join(resolve(disk ?? tmpdir()), 'vivarium-bench-')) : undefined
  const processes = new Processes(transport === 'memory' ? 1 : ids.length, call.env, call.signal)
  try {
    const { hasThreads: hasThread, sessionTimeoutMs } = plan
    const config = { ...settings, hasThread, sessionTimeoutMs, folder, secret: randomBytes(32).toString('base64') }
    const configOf = (id: number) => ({ ...config, port: ports[id - 1]! })
    if (plan.hasStore) {
      for (const id of ids) await processes.ask(id, START, 'start', id, configOf(id))
      await Promise.all(ids.map(id => processes.ask(id, START, 'awaitVoters', id, voters)))
    } else {
      const addresses = await Promise.all(ids.map(id => processes.ask(id, START, 'listen', id, configOf(id))))
      await Promise.all(ids.map(id => processes.ask(id, START, 'open', id, addresses as string[])))
    }
    const isInMemory = disk !== undefined && statfsSync(disk).type === TMPFS
    const notes = isInMemory ? [`${disk} is in memory, so an fsync costs nothing. --disk=FOLDER names a disk`] : []
    await use({ processes, names: ids.map(id => `member ${id}`), errorsMax: Infinity, notes })
  } finally {
    await processes.end()
    if (folder !== undefined) await rm(folder, { recursive: true, force: true })
  }
}

export async function withRunningFleet(call: BenchCall, plan: Plan, use: Use): Promise<void> {
  const zk = await call.connect()
  const chroot = `/vivarium-bench-${randomBytes(6).toString('hex')}`
  // The servers delete a container after its last child. So this one goes away after a kill too.
  await zk.multi([
    op.create(chroot, undefined, { container: true }),
    op.create(`${chroot}/vivarium-bench`, undefined, { ephemeral: true }),
  ])
  const processes = new Processes(1, call.env, call.signal)
  try {
    const limit = { ...START, ms: START.ms + plan.callMsMax }
    const { names, servers } = (await processes.ask(1, limit, 'connect', await call.connection(), chroot))!
    const notes = names.length < servers ? [`the load went to ${names.length} of the ${servers} servers`] : []
    await use({ processes, names, errorsMax: FLEET_ERRORS_MAX, notes })
  } finally {
    await processes.end()
    await deleteTree(zk, chroot).catch(error =>
      call.out.warn(`${chroot} may be left: ${error.message}. vivarium delete ${chroot} --recursive removes it`),
    )
  }
}

/** The last calls of a killed process may still create znodes. */
async function deleteTree(zk: Client, path: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await zk.sync(path)
      return await zk.delete(path, { recursive: true, ifExists: true })
    } catch (error) {
      if (attempt === DELETE_ATTEMPTS || !hasCode(error, 'NOT_EMPTY')) throw error
    }
  }
}
