/**
 * The attributes of a span in OpenTelemetry. Ids of 64 bits are hexadecimal text, as ZooKeeper's tools print them.
 * Source: OpenTelemetry's semantic conventions for database spans, for `db.*` and `error.type`.
 */
import type { Attributes } from '@opentelemetry/api'
import type { CallSpan, LeaderSpan } from '../../platform/tracing/spans.js'

export function attributesAtStart(span: CallSpan | LeaderSpan, paths: boolean): Attributes {
  const attributes: Attributes = {
    'db.system.name': 'vivarium',
    'db.operation.name': span.operation,
    'vivarium.session': hex(span.session),
  }
  if (paths && span.path !== undefined) attributes['vivarium.path'] = span.path
  if ('leader' in span) {
    attributes['vivarium.leader'] = span.leader
    attributes['vivarium.from'] = span.from
  }
  return attributes
}

export function attributesAtEnd({ outcome, zxid, error }: CallSpan | LeaderSpan): Attributes {
  const attributes: Attributes = { 'vivarium.outcome': outcome }
  if (zxid !== undefined) attributes['vivarium.zxid'] = hex(zxid)
  if (error !== undefined) attributes['error.type'] = error.code ?? '_OTHER'
  return attributes
}

function hex(id: bigint): string {
  return `0x${BigInt.asUintN(64, id).toString(16)}`
}
