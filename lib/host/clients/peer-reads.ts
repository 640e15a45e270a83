/**
 * Answers one client's reads of the virtual paths in model/messages/peer-paths.ts.
 * Replies keep the order of requests (C2): later requests are held until the data is ready. The core then gets a ping
 * in place of the read, and the data replaces the ping's reply.
 */

import { parseAs } from '../../model/members/member-list.ts'
import {
  type ConsumerQuery,
  isCheckQuery,
  isConsumerAnswer,
  isConsumerQuery,
  isConsumerReport,
  type Question,
} from '../../model/messages/consumers.ts'
import type { DurabilityReport } from '../../model/messages/durability.ts'
import type { SecretsReport } from '../../model/messages/fleet-secrets.ts'
import { FILTER_LENGTH_MAX, type InspectionKind } from '../../model/messages/inspection.ts'
import {
  ANSWER_PATHS,
  BACKUP_PATHS,
  CHECK_PATHS,
  CONSUMER_LIST_PATHS,
  CONSUMER_REPORT_PATHS,
  DURABLE_PATHS,
  HISTORY_PATHS,
  INSPECT_PATHS,
  PEER_PATHS,
  QUESTION_PATHS,
  SECRETS_PATH,
} from '../../model/messages/peer-paths.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import { errorResponse, type Response } from '../../model/messages/response.ts'
import { ZERO, type Zxid, zxidFromBigint } from '../../model/zxid.ts'
import type { BackupCaller, BackupService } from '../backup/backup-service.ts'
import { ClientReports } from '../consumers/attached-consumers.ts'
import { ClientQuestions } from '../consumers/client-questions.ts'
import type { FleetConsumers } from '../consumers/fleet-consumers.ts'
import type { HeldAnswers } from '../durability/held-answers.ts'
import type { Inspect } from '../status/peer-inspection.ts'
import { HistoryReads, type RemoteHistory } from './history-reads.ts'

export interface PeerReadDependencies {
  readonly backups: Pick<BackupService, 'read' | 'end'>
  readonly secrets?: () => SecretsReport
  readonly inspect: Inspect
  readonly history?: (identities: BackupCaller['identities']) => RemoteHistory | undefined
  readonly consumers: Pick<FleetConsumers, 'list'>
  readonly durability: (wanted: Zxid) => DurabilityReport
  readonly afterLoop: (callback: () => void) => void
}

const TOPICS: readonly InspectionKind[] = [
  ...(['member', 'others', 'sessions', 'ephemerals', 'watches', 'serviceNames', 'work'] as const),
  ...(['lines', 'locks', 'groups', 'queues', 'schedules', 'limits'] as const),
]

const NO_STAT = {
  ...{ czxid: ZERO, mzxid: ZERO, pzxid: ZERO, ctime: 0, mtime: 0 },
  ...{ version: 0, cversion: 0, aversion: 0, ephemeralOwner: undefined, numChildren: 0 },
}

/** The path of a read that the peer answers itself. Undefined for any other request. */
export function peerPathOf(request: ClientRequest): string | undefined {
  return request.kind === 'getData' && request.path.startsWith(PEER_PATHS) ? request.path : undefined
}

type StoreAnswers = Pick<HeldAnswers, 'isLate' | 'watch'>

/** One for each peer, whose clients share their dependencies. */
const historyReads = new WeakMap<PeerReadDependencies, HistoryReads>()

export class PeerReads {
  readonly #dependencies: PeerReadDependencies
  readonly #send: (cxid: number, request: ClientRequest) => void
  readonly #announce: (path: string) => void
  readonly #historyReads: HistoryReads
  readonly #store: StoreAnswers | undefined
  readonly #answers = new Map<number, Response>()
  readonly #detached = new AbortController()
  /** Undefined until the client has reported a consumer. */
  reports: ClientReports | undefined
  /** The requests that are queued behind a read whose data is not ready. */
  held: [cxid: number, request: ClientRequest][] | undefined

  /** @param announce sends the client an event for a virtual path */
  constructor(
    dependencies: PeerReadDependencies,
    send: (cxid: number, request: ClientRequest) => void,
    announce: (path: string) => void = () => undefined,
    store?: StoreAnswers,
  ) {
    this.#store = store
    this.#dependencies = dependencies
    this.#announce = announce
    this.#send = send
    this.#historyReads = historyReads.getOrInsertComputed(dependencies, () => new HistoryReads())
  }

  /** Never rejects. */
  async begin(cxid: number, path: string, caller: BackupCaller): Promise<void> {
    this.held = [[cxid, { kind: 'ping' }]]
    const data = await this.#dataAt(path, caller)
    const stat = { ...NO_STAT, dataLength: data.length }
    this.#answers.set(cxid, typeof data === 'string' ? errorResponse(data) : { kind: 'data', data, stat })
    const { held } = this
    this.held = undefined
    for (const request of held) this.#send(...request)
  }

  /** The reply that replaces the core's. */
  take(cxid: number): Response | undefined {
    const answer = this.#answers.get(cxid)
    this.#answers.delete(cxid)
    return answer
  }

  /** The client has detached. */
  end(): void {
    this.#detached.abort()
    this.#historyReads.forget(this.#detached.signal)
    this.#dependencies.backups.end(this)
  }

  async #dataAt(path: string, caller: BackupCaller): Promise<Uint8Array | 'NO_NODE' | 'NO_AUTH'> {
    if (path === SECRETS_PATH && this.#dependencies.secrets) return jsonOf(this.#dependencies.secrets())
    if (path.startsWith(DURABLE_PATHS)) return this.#durability(path.slice(DURABLE_PATHS.length))
    if (path.startsWith(INSPECT_PATHS)) return this.#inspected(path.slice(INSPECT_PATHS.length), caller)
    if (path.startsWith(CONSUMER_REPORT_PATHS)) return this.#reported(path.slice(CONSUMER_REPORT_PATHS.length))
    if (path.startsWith(CONSUMER_LIST_PATHS))
      return this.#consumers(caller, decoded(isConsumerQuery, path.slice(CONSUMER_LIST_PATHS.length)))
    if (path.startsWith(CHECK_PATHS)) {
      const check = decoded(isCheckQuery, path.slice(CHECK_PATHS.length))
      return this.#consumers(caller, check?.query, check?.question)
    }
    if (path.startsWith(QUESTION_PATHS)) return this.#candidate(path.slice(QUESTION_PATHS.length))
    if (path.startsWith(ANSWER_PATHS)) return this.#answered(path.slice(ANSWER_PATHS.length))
    if (path.startsWith(HISTORY_PATHS)) return this.#history(path.slice(HISTORY_PATHS.length), caller)
    if (!path.startsWith(BACKUP_PATHS)) return 'NO_NODE'
    return this.#dependencies.backups.read(this, Number(path.slice(BACKUP_PATHS.length)), caller)
  }

  #reported(encoded: string): Uint8Array | 'NO_NODE' {
    const report = decoded(isConsumerReport, encoded)
    if (report === undefined) return 'NO_NODE'
    this.reports ??= new ClientReports(new ClientQuestions(this.#announce))
    this.reports.add(report)
    return new Uint8Array()
  }

  #candidate(name: string): Uint8Array | 'NO_NODE' {
    const candidate = this.reports?.questions.candidateOf(name)
    return candidate === undefined ? 'NO_NODE' : jsonOf(candidate)
  }

  #answered(encoded: string): Uint8Array | 'NO_NODE' {
    const answer = decoded(isConsumerAnswer, encoded)
    if (answer === undefined) return 'NO_NODE'
    this.reports?.questions.answered(answer)
    return new Uint8Array()
  }

  async #consumers(
    caller: BackupCaller,
    query?: ConsumerQuery,
    question?: Question,
  ): Promise<Uint8Array | 'NO_NODE' | 'NO_AUTH'> {
    const { signal } = this.#detached
    await nextInspectionSlot(this.#dependencies)
    if (query === undefined || signal.aborted) return 'NO_NODE'
    const list = await this.#dependencies.consumers.list(query, caller, signal, question)
    return list === undefined ? 'NO_AUTH' : jsonOf(list)
  }

  async #history(wanted: string, { identities }: BackupCaller): Promise<Uint8Array | 'NO_NODE'> {
    const history = this.#dependencies.history?.(identities)
    if (history === undefined) return 'NO_NODE'
    await nextInspectionSlot(this.#dependencies)
    const { signal } = this.#detached
    return signal.aborted ? 'NO_NODE' : jsonOf(await this.#historyReads.read(history, wanted, signal))
  }

  #durability(wanted: string): Uint8Array | 'NO_NODE' {
    if (!/^0x[\da-f]{1,16}$/.test(wanted)) return 'NO_NODE'
    const zxid = zxidFromBigint(BigInt(wanted))
    const { store, ...report } = this.#dependencies.durability(zxid)
    this.#store?.watch(zxid)
    return jsonOf({ ...report, store: store && { ...store, isLate: this.#store?.isLate === true } })
  }

  async #inspected(query: string, caller: BackupCaller): Promise<Uint8Array | 'NO_NODE' | 'NO_AUTH'> {
    const [name, hex = ''] = query.split('/', 2)
    const topic = TOPICS.find(each => each === name)
    // A character takes at most three bytes, and a byte two hex digits.
    if (topic === undefined || hex.length > 6 * FILTER_LENGTH_MAX) return 'NO_NODE'
    await nextInspectionSlot(this.#dependencies)
    if (this.#detached.signal.aborted) return 'NO_NODE'
    const answer = this.#dependencies.inspect({ topic, filter: Buffer.from(hex, 'hex').toString(), ...caller })
    return Promise.resolve(answer).then(
      list => (list === undefined ? 'NO_AUTH' : jsonOf(list)),
      // The peer has logged why it has no list. The caller then does as with a server that has none.
      () => 'NO_NODE',
    )
  }
}

/** The tail of each peer's queue of inspections. */
const queues = new WeakMap<PeerReadDependencies, Promise<void>>()

/** Allows one inspection per event-loop slot across all clients, so that the peer's batches run in between. */
function nextInspectionSlot(dependencies: PeerReadDependencies): Promise<void> {
  const before = queues.get(dependencies) ?? Promise.resolve()
  const slot = before.then(() => new Promise<void>(resolve => dependencies.afterLoop(resolve)))
  queues.set(dependencies, slot)
  return slot
}

function decoded<T>(fits: (value: unknown) => value is T, base64: string): T | undefined {
  return parseAs(fits, Buffer.from(base64, 'base64').toString())
}

function jsonOf(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value))
}
