/**
 * S6: once a session is attached at another peer, requests from its earlier attachments are not proposed any more. The
 * check uses the written values, each of which is written once:
 * - which attachment carried the value
 * - what had been proposed when a later attachment was reported to the application
 */
import type { ClientRequest } from '../../../lib/model/messages/request.ts'
import { Violation } from '../checkers/violation.ts'

/** An attachment that was reported to the application. */
interface Known {
  readonly attachment: number
  /** The last proposal of any peer at that time. Requests of earlier attachments may take effect up to here. */
  readonly proposed: bigint
}

const decoder = new TextDecoder()

export class SessionMoves {
  readonly #sent = new Map<string, { readonly by: number; readonly known: readonly Known[] }>()
  /** How often a session was attached again. */
  moves = 0

  /** Starts the record of one session. */
  session(): {
    sent(attachment: number, request: ClientRequest): void
    attached(attachment: number, proposed: bigint): void
  } {
    const known: Known[] = []
    return {
      sent: (by, request) => {
        for (const value of valuesOf(request)) this.#sent.set(value, { by, known })
      },
      attached: (attachment, proposed) => {
        if (known.length > 0) this.moves += 1
        known.push({ attachment, proposed })
      },
    }
  }

  /** A value takes effect. */
  wrote(value: string, zxid: bigint): void {
    const sent = this.#sent.get(value)
    const later = sent?.known.find(({ attachment }) => attachment > sent.by)
    if (sent === undefined || later === undefined || zxid <= later.proposed) return
    const known = `its session was attached again (${later.attachment}) when ${later.proposed} was the last proposal`
    throw new Violation(
      'S6',
      `the write of ${value}, sent by attachment ${sent.by}, takes effect at ${zxid}, but ${known}`,
    )
  }
}

/** The values that a request writes. */
function valuesOf(request: ClientRequest): string[] {
  if (request.kind === 'multi') return request.steps.flatMap(valuesOf)
  if ((request.kind !== 'create' && request.kind !== 'setData') || request.data === null) return []
  return [decoder.decode(request.data)]
}
