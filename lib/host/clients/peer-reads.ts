/**
 * Answers one client's reads of model/messages/peer-paths.ts.
 * - Answers keep the order of requests (C2). Later requests wait until the data are there. A ping then takes the place
 *   of the read in the core, and its answer is replaced.
 */

import { FILTER_LENGTH_MAX, type Topic } from '../../model/messages/inspection.js'
import { BACKUP_PATHS, INSPECT_PATHS, PEER_PATHS, UPGRADE_PATH } from '../../model/messages/peer-paths.js'
import type { ClientRequest } from '../../model/messages/request.js'
import { errorResponse, type Response } from '../../model/messages/response.js'
import { ZERO } from '../../model/zxid.js'
import type { BackupCaller, BackupService } from '../backup/backup-service.js'
import type { Inspect } from '../status/peer-inspection.js'

export interface PeerReadPorts {
  readonly backups: Pick<BackupService, 'read' | 'end'>
  /** `status.upgrade` */
  readonly upgrade: () => unknown
  readonly inspect: Inspect
  readonly afterLoop: (callback: () => void) => void
}

const TOPICS: readonly Topic[] = ['member', 'sessions', 'ephemerals', 'watches', 'lines']

const NO_STAT = {
  ...{ czxid: ZERO, mzxid: ZERO, pzxid: ZERO, ctime: 0, mtime: 0 },
  ...{ version: 0, cversion: 0, aversion: 0, ephemeralOwner: undefined, numChildren: 0 },
}

/** The path of a read that the peer answers itself. Undefined for any other request. */
export function peerPathOf(request: ClientRequest): string | undefined {
  return request.kind === 'getData' && request.path.startsWith(PEER_PATHS) ? request.path : undefined
}

export class PeerReads {
  readonly #ports: PeerReadPorts
  readonly #send: (cxid: number, request: ClientRequest) => void
  readonly #answers = new Map<number, Response>()
  #hasLeft = false
  /** The requests behind a read that waits for its data. */
  held: [cxid: number, request: ClientRequest][] | undefined

  constructor(ports: PeerReadPorts, send: (cxid: number, request: ClientRequest) => void) {
    this.#ports = ports
    this.#send = send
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

  /** The answer that replaces the core's. */
  take(cxid: number): Response | undefined {
    const answer = this.#answers.get(cxid)
    this.#answers.delete(cxid)
    return answer
  }

  /** The client has left. */
  end(): void {
    this.#hasLeft = true
    this.#ports.backups.end(this)
  }

  async #dataAt(path: string, caller: BackupCaller): Promise<Uint8Array | 'NO_NODE' | 'NO_AUTH'> {
    if (path === UPGRADE_PATH) return jsonOf(this.#ports.upgrade())
    if (path.startsWith(INSPECT_PATHS)) return this.#inspected(path.slice(INSPECT_PATHS.length), caller)
    if (!path.startsWith(BACKUP_PATHS)) return 'NO_NODE'
    return this.#ports.backups.read(this, Number(path.slice(BACKUP_PATHS.length)), caller)
  }

  async #inspected(asked: string, caller: BackupCaller): Promise<Uint8Array | 'NO_NODE' | 'NO_AUTH'> {
    const [name, hex = ''] = asked.split('/', 2)
    const topic = TOPICS.find(each => each === name)
    // A character has three bytes at most, and a byte two digits.
    if (topic === undefined || hex.length > 6 * FILTER_LENGTH_MAX) return 'NO_NODE'
    await nextInLine(this.#ports)
    if (this.#hasLeft) return 'NO_NODE'
    const answer = this.#ports.inspect({ topic, filter: Buffer.from(hex, 'hex').toString(), ...caller })
    return answer === undefined ? 'NO_AUTH' : jsonOf(answer)
  }
}

/** The last inspection that waits, for each peer. */
const lines = new WeakMap<PeerReadPorts, Promise<void>>()

/** One inspection in each round of the event loop, however many clients ask. The peer has its turns between them. */
function nextInLine(ports: PeerReadPorts): Promise<void> {
  const before = lines.get(ports) ?? Promise.resolve()
  const turn = before.then(() => new Promise<void>(resolve => ports.afterLoop(resolve)))
  lines.set(ports, turn)
  return turn
}

function jsonOf(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value))
}
