/**
 * The journal of a subscriber, one line for each record, and the same lines derived from the log of its peer.
 * The derivation uses no feed code: it replays the txns on a map.
 */
import { existsSync, readFileSync, truncateSync } from 'node:fs'
import type { ChangeRecord } from '../../../../lib/index.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import type { Proposal } from '../../../../lib/model/messages/txn.ts'
import { zxidToBigint } from '../../../../lib/model/zxid.ts'

/** The token, a tab, and the content of the record. */
export function journalLine(record: ChangeRecord<Uint8Array>): string {
  const { type, zxid, token } = record
  if (type !== 'transaction') return `${token}\t${type} ${zxid}\n`
  const changes = record.changes.map(change => {
    const previous = 'previous' in change ? hex(change.previous) : 'unknown'
    return `${change.kind} ${change.path} ${hex(change.value)} ${change.kind === 'created' ? '' : previous}`
  })
  return `${token}\t${zxid} ${record.time} ${record.session} ${changes.join('; ')}\n`
}

/** Cuts off a line that was not finished. */
export function lastToken(journal: string): string | undefined {
  const text = existsSync(journal) ? readFileSync(journal, 'utf8') : ''
  const end = text.lastIndexOf('\n') + 1
  if (end < text.length) truncateSync(journal, Buffer.byteLength(text.slice(0, end)))
  return text.slice(0, end).split('\n').at(-2)?.split('\t')[0]
}

/** The lines of the journal, without their tokens. */
export function journalRecords(journal: string): string[] {
  const lines = readFileSync(journal, 'utf8').split('\n').slice(0, -1)
  return lines.map(line => line.slice(line.indexOf('\t') + 1))
}

/** The expected lines for the whole log, by zxid. */
export class ExpectedRecords {
  readonly lines = new Map<bigint, string>()
  readonly #values = new Map<string, Uint8Array | undefined>([['/', undefined]])
  readonly #owners = new Map<string, SessionId>()

  add({ zxid, time, session, txn }: Proposal): void {
    const changes: string[] = []
    const say = (kind: string, path: string, value: Uint8Array | undefined): void => {
      const before = kind === 'created' ? '' : hex(this.#values.get(path))
      if (path.startsWith('/feed')) changes.push(`${kind} ${path} ${hex(value)} ${before}`)
      if (kind === 'deleted') this.#values.delete(path)
      else this.#values.set(path, value)
    }
    if (txn.kind === 'closeSession') {
      const owned = [...this.#owners].filter(([, owner]) => owner === txn.session).map(([path]) => path)
      for (const path of owned.sort()) {
        say('deleted', path, undefined)
        this.#owners.delete(path)
      }
    } else
      for (const step of txn.kind === 'multi' ? txn.steps : [txn]) {
        if (step.kind === 'create') {
          say('created', step.path, step.data ?? undefined)
          if (step.owner !== undefined) this.#owners.set(step.path, step.owner as SessionId)
        } else if (step.kind === 'setData') say('changed', step.path, step.data ?? undefined)
        else if (step.kind === 'delete') {
          say('deleted', step.path, undefined)
          this.#owners.delete(step.path)
        }
      }
    const at = zxidToBigint(zxid)
    if (changes.length > 0) this.lines.set(at, `${at} ${time} ${BigInt(`0x${session}`)} ${changes.join('; ')}`)
  }
}

function hex(bytes: Uint8Array | undefined): string {
  return bytes === undefined ? '-' : `x${Buffer.from(bytes).toString('hex')}`
}
