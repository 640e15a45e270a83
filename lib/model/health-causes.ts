/**
 * The causes that `health()` reports: a stable code for each problem, and the operator's next step.
 * The log, the probes, the metrics and the admin page show them.
 *
 * - A code keeps its meaning in later releases, which may add codes. The wording of a message may change.
 * - Each code is a heading of docs/troubleshooting.md.
 */
import type { ErrorCode } from './errors.ts'
import type { PeerId } from './ids.ts'

const nextSteps = {
  'not-running': 'Wait for the peer to open, or start it again',
  'peer-failed': 'Read the error in the log, then start the peer again',
  'thread-silent': "Look for CPU limits and swapping. Restart the process if the peer's thread stays silent",
  'no-quorum': 'Start or reconnect members until a majority of the voters is linked',
  'majority-lost':
    'Start those voters with their former data. If these are gone, run "vivarium recover" on the best copy: ' +
    'see docs/operating/backup.md#a-lost-majority',
  'catching-up': 'Wait. The peer serves when it has the history of its leader',
  'first-start': 'Start every voter once',
  'list-change': 'Start the former voters that the message names',
  settling: 'Stop no other member yet. The wait ends by itself, and sooner if you start the voters that are down',
  diverged: "Wait for the snapshot, then test this machine's memory and disk",

  joining: 'Wait. The peer asks again by itself',
  'discovery-failed': 'Fix the name or the function in the option join',
  'seed-silent': 'Start the peers that do not answer, or take them out of discovery. Compare secret and ensemble',
  'too-few-peers': 'Start more peers with the option bootstrap',
  'bootstrap-conflict': 'Give all peers the same option bootstrap, and each its own address',
  'no-ensemble': 'Start the members. For the first start of an ensemble, give its peers the option bootstrap',
  'ensemble-gone': 'Start the members with their data directories, and check that join finds them',
  recovering: 'Wait, or take the step that the log names',

  'store-unavailable': "Check the store, the network and this instance's permissions",
  'store-full':
    'Give the store more room. Unless it refuses every write, you can also delete znodes until writes go on. ' +
    'Those deletes take effect even if they time out',
  'store-throttled':
    'Write less often, give the instances volumes with VIVARIUM_DATA_DIR, or move to PostgreSQL as the store',
  'store-versions': 'Allow s3:DeleteObjectVersion below the prefix, or use a bucket without versioning',
  'store-damaged': 'Find out what has deleted or changed the objects of the store',
  'store-conflict': 'Give each fleet a store of its own',
  'store-waits': 'Wait. The instance goes on by itself',
  'locks-unshared':
    'Put the store on a file system that shares locks between all instances, such as a named volume. Then replace them',
  'fleet-unreachable':
    'Let the instances reach each other: check the network, the firewall, and VIVARIUM_ADDRESS on each of them. ' +
    'With several networks, set it to a subnet that all share',
  'backup-late': 'Check the store, and the size of the tree',
  'writes-lost': 'Find out why the voters crashed, and repeat the changes of their last seconds',

  'member-down': 'Start that member. If it runs, check its address and the network',
  'member-silent': 'Check whether that process is suspended or blocked, then the network',
  'cut-off': "Check this machine's network and firewall, then whether the other members run",
  'wrong-list': 'Give all members the same list of members',
  'wrong-certificate': 'Give that member a valid certificate of the common CA that names its host',
  'wrong-secret': 'Give all members the same secret',
  'duplicate-id': 'Stop one of the two peers that have this id',
  'link-refused': 'Compare the name of the ensemble, the addresses and the releases of the two members',
  'voter-damaged': 'Keep the other voters running until the leader has repaired it',
  'voter-empty': 'Keep the other voters running until it has the history',
  'single-voter': 'To survive a crash, run three instances, or two with VIVARIUM_STORE and without VIVARIUM_VOTERS=1',
  reconfiguring: 'Keep the former and the new voters running',
  'repeated-elections':
    'If applications block their event loop, open all peers with thread: true. Otherwise check CPU limits and the ' +
    'network, or raise probeTimeoutMs on all members',
  'two-ensembles':
    'Compare their data. Stop all members of one of them, move their data aside, and start those with empty ' +
    'directories. If both are meant, give each its own name in the option ensemble',
  'options-differ': 'Give all members the same value. During a rollout that changes it, wait',
  'not-member': 'Stop this peer, or add it to the ensemble',

  'disk-full': 'Free space on the volume of dataDir, or enlarge it. Start the peer again if it has stopped',
  'disk-slow': 'Give dataDir a faster disk, or one of its own',
  'disk-damaged': 'Check the disk. A leader repairs the data; if the peer does not start, run "vivarium fsck"',
  'disk-failed': 'Check the disk and the log of the kernel, then start the peer again',
  'slow-leader': "Check this member's disk and event loop",

  'event-loop-blocked': 'Move long work to a worker thread. If status.thread is false, open the peer with thread: true',
  'process-frozen': 'Look for SIGSTOP, a paused container or machine, CPU limits and swapping',
  'pool-busy': 'Raise UV_THREADPOOL_SIZE',
  'clock-set': "Check this machine's time service, and let it slew the clock",
  'time-ahead': 'Compare the clocks of all members. If they are right, wait until they reach that time',
  'memory-low': 'Delete znodes, or give the instances more memory',
  'too-many-watches': 'Find the sessions with the most watches. One recursive watch can replace many',
  'too-many-clients': 'Look for a client that leaks connections, or raise the limit',
  'not-loaded': 'Wait for this instance to join. If it has joined, correct the values that it refuses',
  'beside-service': 'That is right for a script. Give a second instance of a service its own directory and port',
  'bus-unreachable': 'If that instance runs, set VIVARIUM_BUS_PORT on all instances, and let the firewall pass it',
  'setting-refused': 'Correct the value or undo the change. vivarium settings PATH shows why it is refused',
  'load-failed': 'Restart the process. If that does not help, install vivarium again',
  'settings-ended': "Restart the instance. Give its client onExpiry: 'renew', or close settings that it has replaced",
  'logger-failed': 'Fix the logger that the option logger names',
} as const

/** The stable code of a reason in `health()`. */
export type HealthCode = keyof typeof nextSteps

/** Every code that `health()` of this release can report. */
export const healthCodes = Object.freeze(Object.keys(nextSteps)) as readonly HealthCode[]

/** One problem. */
export interface HealthCause {
  /** Stable, and a heading of docs/troubleshooting.md. */
  readonly code: HealthCode
  /** The same text as in `reasons`. It may quote other peers, so escape it before you display it. */
  readonly message: string
  /** What the operator can do. */
  readonly next: string
  /** Whether this cause keeps the peer from serving. At most one does, and it comes first. */
  readonly blocking: boolean
  /** The other member that the cause is about. Absent if it is about this peer or the whole ensemble. */
  readonly member?: PeerId
  /** The peer has failed, so only a restart helps, and `/livez` fails. Absent otherwise. */
  readonly failed?: true
}

/** What `health()` says about stopping this member. */
export interface StopSafety {
  /** Why `safeToStop` is false. Absent while it is true. */
  readonly whyNotSafeToStop?: string
  /**
   * Why a rolling update should not stop the next member yet. It is present only for a limited time after this member
   * has begun to serve. The option `readyWhenSafeToStop` of `healthHandler` waits until it is absent.
   */
  readonly settling?: string
}

/** What `peer.health()` returns. */
export interface Health extends StopSafety {
  /** Alive and part of a working ensemble. */
  readonly ok: boolean
  /** The problems, including mere warnings, which leave `ok` true. */
  readonly reasons: readonly string[]
  /** The same for programs: one cause for each reason, in the same order. */
  readonly causes: readonly HealthCause[]
  /** Whether this member can stop now without costing the quorum. It is about one member at a time. */
  readonly safeToStop: boolean
}

/** A cause that keeps the peer from serving. */
export function blockingCause(code: HealthCode, message: string, next: string = nextSteps[code]): HealthCause {
  return { code, message, next, blocking: true }
}

/** A cause that leaves `ok` true. */
export function warningCause(code: HealthCode, message: string, member?: PeerId): HealthCause {
  return { code, message, next: nextSteps[code], blocking: false, ...(member !== undefined && { member }) }
}

export function healthOf(causes: readonly HealthCause[], stop: StopSafety = {}): Health {
  const [ok, reasons] = [!causes.some(({ blocking }) => blocking), causes.map(({ message }) => message)]
  return { ok, reasons, causes, safeToStop: stop.whyNotSafeToStop === undefined, ...stop }
}

/** The same health with one more cause. A blocking one turns the former blocking cause into a warning. */
export function withCause({ ok, reasons, causes, safeToStop, ...stop }: Health, cause: HealthCause): Health {
  const all = cause.blocking ? [cause, ...causes.map(each => ({ ...each, blocking: false }))] : [...causes, cause]
  return { ...healthOf(all, stop), safeToStop }
}

/** The codes of a member that does not serve because no leader gets a lease from the store. */
export const leaseCodes: readonly HealthCode[] = ['store-unavailable', 'store-full', 'store-waits']

/** Whether all members can have this cause while each is sound. One that is cut off cannot tell. */
export function isOfEnsemble({ code }: HealthCause): boolean {
  return ['no-quorum', 'majority-lost', 'catching-up', 'cut-off', ...leaseCodes].includes(code)
}

/** The health of a peer whose part in the quorum is unknown, so that it does not count as safe to stop. */
export function unknownHealth(code: HealthCode, message: string): Health {
  return healthOf([blockingCause(code, message)], { whyNotSafeToStop: message })
}

/**
 * The reasons with which the core closes the link to a peer that has stopped answering. The host recognises these
 * constants and reports `member-silent`, whatever their wording.
 */
export const silenceReasons = {
  quorum: 'a quorum is silent',
  leader: 'the leader is silent',
  suspected: 'the leader answers no probes of a quorum',
  learner: 'the learner is silent',
} as const

/** The errors of Node.js, and of LevelDB on POSIX and Windows, for a full volume or an exhausted quota. */
const NO_SPACE = /ENOSPC|EDQUOT|No space left|quota exceeded|not enough space/i

/** A cause that only a restart ends. */
export function failedCause(code: HealthCode, message: string, next?: string): HealthCause {
  return { ...blockingCause(code, `failed: ${message}`, next), failed: true }
}

/** The cause of a peer that has failed with this error. */
export function failure({ code, message }: { readonly code: ErrorCode; readonly message: string }): HealthCause {
  const ofDisk = NO_SPACE.test(message) ? 'disk-full' : 'disk-failed'
  const named = code === 'STORAGE_FAILED' ? ofDisk : code === 'DATA_CORRUPT' ? 'disk-damaged' : 'peer-failed'
  return failedCause(named, message)
}

/** The log fields that name a cause. */
export function causeFields(code: HealthCode): { readonly health: HealthCode; readonly next: string } {
  return { health: code, next: nextSteps[code] }
}
