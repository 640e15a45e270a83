/**
 * The application's `logger` and `audit` stay in its thread. The peer gets proxies that forward each call.
 * Entries that overflow the backlog are dropped, and their number is logged as an error.
 */

import type { AuditListener } from '../host/clients/audit.ts'
import { withJsonForm } from '../model/json-form.ts'
import type { LogFields, Logger, LogLevel } from '../platform/logger.ts'
import { onFinishedSpan, republish } from '../platform/tracing/leader-spans.ts'
import { Backlog, backlogLimits } from './backlog.ts'
import type { ApplicationMailbox, PeerMailbox } from './mailbox.ts'
import type { ToApplication } from './messages.ts'
import { pack, unpack } from './packed.ts'

export function relayedLogger(mailbox: PeerMailbox): Logger {
  const send = bounded(mailbox, backlogLimits.logLines, 'log lines')
  const at =
    (level: LogLevel) =>
    (message: string, fields: LogFields = {}) =>
      send({ kind: 'log', level, message, fields: Object.entries(fields).map(([name, value]) => [name, pack(value)]) })
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

export function relayedAudit(mailbox: PeerMailbox): AuditListener {
  const send = bounded(mailbox, backlogLimits.auditEvents, 'audit events')
  return event => send({ kind: 'audit', event })
}

/** Tracing channels belong to one thread, so the spans of a leader go to the application's. */
export function relaySpans(mailbox: PeerMailbox): void {
  const send = bounded(mailbox, backlogLimits.spans, 'spans')
  onFinishedSpan(span => send({ kind: 'span', span }))
}

/** `logger` and `audit` must not throw. */
export function receiveOutput(mailbox: ApplicationMailbox, logger: Logger, audit: AuditListener | undefined): void {
  mailbox.on({
    log: ({ level, message, fields }) =>
      logger[level](message, Object.fromEntries(fields.map(([name, value]) => [name, unpack(value)]))),
    span: ({ span }) => republish(span),
    audit: ({ event }) => audit?.(withJsonForm(event)),
  })
}

function bounded(mailbox: PeerMailbox, limit: number, what: string): (message: ToApplication) => void {
  const backlog = new Backlog(mailbox, limit)
  let dropped = 0
  const report = (): void => {
    const message = `${dropped} ${what} were dropped: the application's thread had ${limit} unread`
    mailbox.send({ kind: 'log', level: 'error', message, fields: [] })
    dropped = 0
  }
  return message => {
    if (!backlog.full) {
      mailbox.send(message)
      backlog.add(1)
    } else if (++dropped === 1) mailbox.whenRead(report)
  }
}
