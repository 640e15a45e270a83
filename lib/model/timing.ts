/**
 * The times that depend on each other, in milliseconds. A time that only one file needs stays in that file.
 * - Each is derived from another, or checked against it by `below` or `above`. Its comment gives the reason.
 * - A broken relation throws when this file loads, so every test fails.
 * - `DEFAULT_` is the default of an option. The relations do not bind the value that a user gives.
 */
import { invariant } from './invariant.ts'

/** Returns `ms`, which must be shorter than `limit`. @internal */
export function below(ms: number, limit: number): number {
  invariant(ms < limit, `${ms} ms must be shorter than ${limit} ms`)
  return ms
}

/** Returns `ms`, which must be longer than `limit`. @internal */
export function above(ms: number, limit: number): number {
  invariant(ms > limit, `${ms} ms must be longer than ${limit} ms`)
  return ms
}

export const DAY_MS = 86_400_000
/** `setTimeout` takes a signed 32-bit delay, and fires at once beyond it. */
export const TIMER_MS_MAX = 2 ** 31 - 1

// Elections

export const DEFAULT_PROBE_TIMEOUT_MS = 300
export const DEFAULT_FINALIZE_WAIT_MS = 200
/** Most elections are over within this time, in which the voters wait once for a better vote. */
export const USUAL_ELECTION_MS = above(250, DEFAULT_FINALIZE_WAIT_MS)
/** A peer without a leader for this long is probably cut off: detection and two election rounds take less. */
export const LEADERLESS_MS = above(2000, DEFAULT_PROBE_TIMEOUT_MS + 2 * USUAL_ELECTION_MS)

// Links

/** The deadline of a dial. TLS, the shared secret and the hello have the same one, so no step gives up before it. */
export const CONNECT_MS = 5000
/** The first of the two tries of a DNS query. The second must begin while the dial still waits. */
export const DNS_TRY_MS = below(2000, CONNECT_MS)
/** The longest back-off between two dials or two attempts to join. So a running peer has its links back by then. */
export const REDIAL_MS_MAX = 1000
/** A running process links again within this time, even if its blocked application makes it miss one dial. */
export const RELINK_MS = 2 * REDIAL_MS_MAX
/** Without a logged list, the smaller id waits for the other side's next dial, so that two dials seldom cross. */
export const REVERSE_DIAL_MS = above(1500, REDIAL_MS_MAX)
/** A silent link gets a second connection after this time, and is replaced after twice that. A failover is faster. */
export const SECOND_DIAL_MS = above(750, 2 * USUAL_ELECTION_MS)
/** A link that is not needed stays until the other side has dialled the voters that it has learnt of. */
export const UNNEEDED_LINK_MS = above(2000, REDIAL_MS_MAX)
/** A first election waits this long for further voters. Their links may need a late dial, and one more. */
export const FIRST_ELECTION_WAIT_MS = above(5000, REVERSE_DIAL_MS + REDIAL_MS_MAX)

// The data directory

/** A peer measures its free space, and checks its log's own file, at this interval. An idle one may be 200 ms late. */
export const DISK_POLL_MS = 1000
/** A check of all files costs a third of an idle peer's CPU time, so only each third poll makes one. */
export const FULL_CHECK_MS = 3 * DISK_POLL_MS
/**
 * A learner without its directory logs new data for this long. If all directories are deleted together, the leader has
 * noticed by then, also with late polls. Otherwise all learners would stop, and no quorum would be left for a backup.
 */
export const LEARNER_GRACE_MS = above(5000, FULL_CHECK_MS + DISK_POLL_MS)

// Joining

/** A join request and its response use one new connection, and have its deadline. */
export const JOIN_REQUEST_MS = CONNECT_MS
/** A member asks all others about a lost majority while the request that has asked it is still open. */
export const RECOVERY_QUERY_MS = below(3000, JOIN_REQUEST_MS)
/** A restarting member tries this long to verify its id. It starts before a request to a silent address fails. */
export const RESTART_CHECK_MS = below(2000, JOIN_REQUEST_MS)
/** A query doubles its requests in flight at this interval, so that a restart gets past two silent addresses. */
export const QUERY_STEP_MS = below(400, RESTART_CHECK_MS / 2)
/** Resolving the option `join` outlasts both tries of a DNS query. The second may take twice as long. */
export const DISCOVERY_MS = above(10_000, 3 * DNS_TRY_MS)
/** A member that searches for its leader waits for discovery, and goes on if even that deadline has failed. */
export const SEARCH_ROUND_MS_MAX = above(30_000, DISCOVERY_MS)
/** The peers must be the same for this long before a ballot. Each one that waits has made an attempt by then. */
export const SETTLE_MS = REDIAL_MS_MAX
/** A discovered address outlasts a slow attempt to join, so one partial answer of discovery hides no peer. */
export const ADDRESS_KEPT_MS = above(30_000, DISCOVERY_MS + JOIN_REQUEST_MS)

// The store

/** One of two voters claims the tie-break when it has had no quorum for this long. A closed link is back by then. */
export const TIE_BREAK_MS = 250
/** It checks at this interval, because a silent voter causes no event. */
export const TIE_CHECK_MS = TIE_BREAK_MS
/** A member without a leader reads the record at this interval. An election or a tie-break is over before it does. */
export const SURVIVOR_WAIT_MS = above(1000, Math.max(USUAL_ELECTION_MS, 2 * TIE_BREAK_MS))
/** The leader reads the record at this interval. */
export const RECORD_READ_MS = 2000
/** A leader has written a lost record again within this time, also if one call gets no answer for 5 s. */
export const RECORD_REPAIR_MS = above(8000, 5000 + RECORD_READ_MS)
/** A write to the store shows for this long that the fleet runs. It outlasts two attempts to join. */
export const SIGN_OF_LIFE_MS = above(15_000, 2 * JOIN_REQUEST_MS + RECORD_READ_MS)
/** Within this time, a kubelet has usually reported the end of a container, and a first voter has opened. */
export const PLATFORM_LAG_MS = 5000
/** The leader asks at this interval whether an absent process has ended. Its locks must be free within a second. */
export const END_CHECK_MS = below(500, 1000)
/** The pause after a compare-and-set that another write has overtaken. */
export const STORE_RETRY_MS = below(20, TIE_BREAK_MS)

// Stopping a peer. A share is of the time to the deadline, counted from the call (host/members/graceful-stop.ts).

/** A member stays this long for others that need it. In the rest of the time, a leader replicates its log. */
export const NEEDED_SHARE = below(0.8, 1)
/** The vote of a member that only stops has moved by then, or stays with it. */
export const HANDOVER_SHARE = below(0.6, NEEDED_SHARE)
/** Of the time for its vote to move, a leader waits this share for others. Its own change needs the rest. */
export const LEADER_WAIT_SHARE = below(0.7, 1)
/** The embedded clients have closed their sessions while their leader still keeps its vote. */
export const DRAIN_SHARE = below(0.2, LEADER_WAIT_SHARE * HANDOVER_SHARE)
/** A member that leaves suspects a silent leader after this share. A frozen one is then replaced in time. */
export const SUSPICION_SHARE = below(0.4, HANDOVER_SHARE)
/** The others may need that suspicion for a failover, so it comes before their sessions are in danger. */
export const SUSPICION_MS_MAX = above(2000, DEFAULT_PROBE_TIMEOUT_MS)
/** The leader makes no change until no departure has come for GATHER_MS, or for at most GATHER_MS_MAX. */
export const GATHER_MS = 50
export const GATHER_MS_MAX = above(250, GATHER_MS)
/** A departing leader waits at least this long after its own departure, for members that get their signal later. */
export const LEADER_WAIT_MS = GATHER_MS_MAX
/** It waits longer after the departure of another member, which shows that a rollout is in progress. */
export const LEADER_QUIET_MS = above(1000, LEADER_WAIT_MS)
/** A member that is probably not needed waits this long for the first answer of a leader, which may be frozen. */
export const STOP_ANSWER_MS = 250
/** A stopping voter that may be needed waits this long for an election. */
export const STOP_ELECTION_MS = above(1000, DEFAULT_PROBE_TIMEOUT_MS + USUAL_ELECTION_MS)
/** A member that leaves stays this long after a change of the members, because an election or another may follow. */
export const CHANGE_GAP_MS = above(3000, LEADERLESS_MS)

// Stopping a process

/** How long the instances have by default to check a change of settings, and to confirm it. */
export const CHECK_MS = 5000
export const CONFIRM_MS = 15_000

/** The time from SIGTERM to SIGKILL in `examples/deploy/`. A test compares them. @internal */
export const GRACE_PERIOD_MS = 30_000
/** The default time for the application's HTTP requests to finish. */
export const DEFAULT_DRAIN_MS = 10_000
/** The default time for other work, which ends meanwhile. The recipes that stop after it get this time again. */
export const STOP_WORK_MS = below(5000, DEFAULT_DRAIN_MS)
/** Without a quorum the session cannot be closed. The peer closes after this time, which outlasts an election. */
export const SESSION_CLOSE_MS = above(3000, LEADERLESS_MS)
/** How long the application's own code may run after the peer has closed. */
export const EXIT_AFTER_MS = 1000
/** By default the peer has closed this long after stopping began, also if its last upload still makes progress. */
export const STOPPED_MS = below(28_500, GRACE_PERIOD_MS - EXIT_AFTER_MS)
/** The `closeTimeoutMs` of `start()`, for leaving and closing together. */
export const START_CLOSE_MS = below(10_000, STOPPED_MS - DEFAULT_DRAIN_MS - STOP_WORK_MS - SESSION_CLOSE_MS)
/** A process that exits without `close()` waits this long for its last upload. */
export const EXIT_UPLOAD_MS = 2000

// Starting a process

/** Fastify's default `pluginTimeout`. */
const FASTIFY_PLUGIN_MS = 10_000
/** Settings, mirrors and flags without data wait until this long after `start()`. They may open in such a plugin. */
export const FIRST_LOAD_MS = below(8000, FASTIFY_PLUGIN_MS)

// PM2

/** How long a reload delays `start()`, which may run in a plugin of Fastify. */
export const RELOAD_WAIT_MS = below(8000, FASTIFY_PLUGIN_MS)
/** After this time without a quorum, an instance removes the stopped ones. An election or a reload takes less. */
export const PM2_WITHOUT_QUORUM_MS = above(3000, LEADERLESS_MS)
/** The limit of each step of that removal. The first step opens the stopped member, which verifies its id. */
export const PM2_STEP_MS = above(8000, RESTART_CHECK_MS)

// Monitoring

/** Prometheus's default `scrape_timeout`. */
const SCRAPE_MS = 10_000
/** A scrape waits this long for a peer in a thread, and must still get its answer. */
export const THREAD_READINGS_MS = below(5000, SCRAPE_MS)
/** A slow disk costs a scrape only the figures of the disk, and not all those of the thread. */
export const DISK_READING_MS = below(500, THREAD_READINGS_MS)
/** How long a scrape waits for the search for queues and schedules, which continues for the next scrape. */
export const WORK_READING_MS = below(3000, THREAD_READINGS_MS)
/** The admin page's server reads its views at this interval. */
export const PAGE_REFRESH_MS = 1000
/** Open pages share a round of the members' reports. Each refresh gets a new round. */
export const PAGE_ROUND_MS = below(500, PAGE_REFRESH_MS)
/** A peer asks the members for their reports at most this often. Each round may ask. */
export const REPORT_ASK_MS = below(400, PAGE_ROUND_MS)
/** A round waits this long for the reports. It ends before the peer asks again, which would prolong it. */
export const REPORT_WAIT_MS = below(300, REPORT_ASK_MS)
/** A member's report outlasts one refresh without an answer. */
export const REPORT_KEPT_MS = above(2500, 2 * PAGE_REFRESH_MS)

// Rate limits

/** Bounds the time that a process with long stalls allows for a write of tokens. */
export const TOKEN_WRITE_MS_MAX = 30_000
/** A folder that is created again repeats its versions. So an empty one stays until no write can be in flight. */
export const EMPTY_LIMITER_MS = above(3_600_000, TOKEN_WRITE_MS_MAX)
