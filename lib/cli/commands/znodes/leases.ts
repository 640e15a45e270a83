/** The commands lock, elect, leader and holders. They use the layouts of the recipes, which are Curator's. */
import { rxjs } from '../../../client/streams/rxjs.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { TIMER_MS_MAX } from '../../../model/timing.ts'
import type { Lease } from '../../../recipes/lease/lease.ts'
import { command, OPTIONAL_PATH, PATH } from '../../command.ts'
import { LEASE_LOST, TRY_AGAIN } from '../../exit-codes.ts'
import { serverFlags } from '../../server-flags.ts'
import { programExitCodes } from './child-program.ts'
import { programFlags, runWithLease } from './leased-program.ts'
import { reader, readFlags } from './read.ts'

const shared = { operands: [PATH], runsProgram: true, outsideShell: true } as const
const leaseFlags = {
  name: { value: 'NAME', help: 'the name that other clients see (service, host and process id)' },
  ...programFlags,
  ...serverFlags,
} as const
const ABOUT_COMMAND = `Signals are passed on to COMMAND, and its exit code is passed back.
Processes that it leaves running are stopped.
It finds a number that grows with each holder in VIVARIUM_FENCE, and the path of its znode in VIVARIUM_LEASE.`

export const lock = command({
  ...shared,
  name: 'lock',
  summary: 'runs a command while it holds a lock',
  details: `If the lock is lost, COMMAND and its children are stopped.\n${ABOUT_COMMAND}`,
  flags: {
    wait: {
      short: 'w',
      value: 'MS',
      range: [0, TIMER_MS_MAX],
      help: 'how long to wait for the lock; 0: not at all (forever)',
    },
    ...leaseFlags,
  },
  examples: ['vivarium lock /locks/migrate -- ./migrate up', 'vivarium lock /locks/backup --wait 0 -- ./backup'],
  exitCodes: { [TRY_AGAIN]: 'the lock was not free within --wait', [LEASE_LOST]: 'it was lost', ...programExitCodes },
  async run(call) {
    const { operands, flags, signal } = call
    const path = operands[0]!
    const { Lock } = await import('../../../recipes/locks/lock.ts')
    const zk = await call.connect()
    const lock = new Lock(zk, path, { name: flags.name })
    const lease = await (flags.wait === 0 ? lock.tryAcquire({ signal }) : lock.acquire({ signal, timeout: flags.wait }))
    if (lease === undefined) throw new ZooKeeperError('OPERATION_TIMEOUT', `another client holds ${path}`, { path })
    // The end of the session releases the lock.
    return (await runWithLease(call, zk, lease)).exitCode
  },
})

export const elect = command({
  ...shared,
  name: 'elect',
  summary: 'runs a command while it is the leader among the candidates',
  details: `If the leadership is lost, COMMAND and its children are stopped, and the candidate stands again.
${ABOUT_COMMAND}`,
  flags: { once: { help: 'ends after a loss' }, ...leaseFlags },
  examples: ['vivarium elect /leaders/scheduler --name web-1 -- ./scheduler'],
  exitCodes: { [LEASE_LOST]: 'the leadership was lost, with --once', ...programExitCodes },
  async run(call) {
    const { operands, flags } = call
    const { lead } = await import('../../../recipes/locks/lead.ts')
    const zk = await call.connect({ onExpiry: 'renew' })
    const last = new AbortController()
    const options = { name: flags.name, signal: AbortSignal.any([call.signal, last.signal]) }
    let exitCode = 0
    const whileLeading = async (lease: Lease): Promise<void> => {
      const end = await runWithLease(call, zk, lease)
      exitCode = end.exitCode
      if (!end.isLost || end.wasStopped || flags.once) last.abort()
    }
    try {
      // `lead` also returns if the program was stopped early for a loss that then did not happen.
      while (!last.signal.aborted) await lead(zk, operands[0]!, whileLeading, options)
    } catch (error) {
      if (!last.signal.aborted) throw error
    }
    return exitCode
  },
})

export const leader = command({
  name: 'leader',
  summary: 'prints the name of the leader of an election, or the holder of a lock',
  operands: [PATH],
  flags: readFlags,
  examples: ['vivarium leader /leaders/scheduler'],
  exitCodes: { 1: 'there is none' },
  async run(call) {
    const [{ leader$ }, { stateWhere }] = await Promise.all([
      import('../../../recipes/locks/lead.ts'),
      import('../../../recipes/lease/scope.ts'),
    ])
    const path = call.operands[0]!
    const { map } = rxjs()
    // In a list, because `stateWhere` skips a stale leader, and a read-only session gets no other.
    const leaders$ = leader$(await reader(call), path).pipe(map(leader => [leader]))
    const [found] = (await stateWhere(leaders$, () => true, call.signal))!
    call.out.names({ path, leader: found ?? null }, found?.name)
    return found === undefined ? 1 : 0
  },
})

export const holders = command({
  name: 'holders',
  knownAs: ['locks'],
  summary: 'prints the holders and waiters of the locks at or below a path',
  details: `It also finds read-write locks, semaphores and elections. Waiters are in the order of their turns.
SINCE is when the process asked for the lock.`,
  operands: [OPTIONAL_PATH],
  flags: readFlags,
  examples: ['vivarium holders /locks/migrate', 'vivarium holders --json | jq -r .name'],
  exitCodes: { 1: 'there is none' },
  async run(call) {
    const { showHolders } = await import('./lock-holders.ts')
    return showHolders(await reader(call), call.operands[0] ?? call.workingPath ?? '/', call.out)
  },
})
