/**
 * Checks that a peer can encode a request. It backs up each client's checks, since an encoder error stops the peer.
 *
 * - It refuses text without a UTF-8 form, versions beyond signed 32 bits, and transactions longer than a frame.
 * - `requestBytes` is at most 2 MiB plus the slack. The record is at most about 1.5 times that and fits into a frame.
 * - The leader decides in core/operations whether a request is allowed.
 *
 * ZooKeeper: jute.maxbuffer bounds the whole request, not its data alone.
 */

import type { ErrorCode } from '../errors.ts'
import { isBytes } from '../is-bytes.ts'
import { isSwitch } from '../members/ensemble-config.ts'
import { isMemberChange } from '../members/member-list.ts'
import { type Acl, type Identities, type Identity, OPEN_ACL_UNSAFE } from '../tree/acl.ts'
import type { Lifetime } from '../tree/create-mode.ts'
import { isZxid } from '../zxid.ts'
import { isTraceable, type MultiStep, type ObservedState, type ReadStep, type Request, traceOf } from './request.ts'
import { isTraceContext } from './trace-context.ts'

/** The bytes that paths, ACLs and all steps of a multi may take together, beyond the limit for data. */
export const REQUEST_SLACK_BYTES = 64 * 1024
/** The bytes that expanding `auth` entries may add to all ACLs of one request. The record still fits into a frame. */
export const ACL_GROWTH_MAX = 512 * 1024
/** Estimates for the headers, versions and flags of one step, and for one ACL entry. */
const STEP_BYTES = 32
const ACL_ENTRY_BYTES = 16
const OPEN_ACL_BYTES = aclBytes(OPEN_ACL_UNSAFE)

/** Returns why this request is refused, or undefined. Not for requests that the peer makes itself. */
export function requestRefusal(request: Request, dataBytesMax: number): ErrorCode | undefined {
  if (typeof request !== 'object' || request === null) return 'BAD_ARGUMENTS'
  const trace = traceOf(request)
  if (trace !== undefined && !(isTraceable(request) && isTraceContext(trace))) return 'BAD_ARGUMENTS'
  return shapeRefusal(request) ?? (isTooLarge(request, dataBytesMax) ? 'DATA_TOO_LARGE' : undefined)
}

export function isTooLarge(request: Request, dataBytesMax: number): boolean {
  return requestBytes(request) > dataBytesMax + REQUEST_SLACK_BYTES
}

/** A generous estimate of the request's size in messages and in the log. */
export function requestBytes(request: Request): number {
  if (request.kind === 'multi') {
    let sum = 0
    for (const step of request.steps) sum += requestBytes(step)
    return sum
  }
  let sum = STEP_BYTES
  if ('path' in request) sum += utf8Bytes(request.path)
  if ('data' in request) sum += request.data?.length ?? 0
  if ('acl' in request) sum += request.acl === OPEN_ACL_UNSAFE ? OPEN_ACL_BYTES : aclBytes(request.acl)
  return sum
}

/** How many bytes the stored ACL has more than the given one. `auth` expands to all identities of the client. */
export function aclGrowth(given: Acl, stored: Acl): number {
  return given === stored ? 0 : aclBytes(stored) - aclBytes(given)
}

function aclBytes(acl: Acl): number {
  let sum = 0
  for (const { scheme, id } of acl) sum += ACL_ENTRY_BYTES + utf8Bytes(scheme) + utf8Bytes(id)
  return sum
}

export function isInt32(value: unknown): value is number {
  return typeof value === 'number' && (value | 0) === value
}

/** True for text with a UTF-8 form: no lone surrogate. */
export function isText(value: unknown): value is string {
  return typeof value === 'string' && (value as string & { isWellFormed(): boolean }).isWellFormed()
}

/** True when every entry can be stored. A list with a hole is refused. */
export function isAcl(value: unknown): value is Acl {
  if (value === OPEN_ACL_UNSAFE) return true
  if (!Array.isArray(value)) return false
  for (const entry of value as readonly (Partial<Acl[number]> | null | undefined)[]) {
    if (!isInt32(entry?.perms) || !isText(entry.scheme) || !isText(entry.id)) return false
  }
  return true
}

export function isIdentities(value: unknown): value is Identities {
  if (!Array.isArray(value)) return false
  for (const identity of value as readonly (Partial<Identity> | null | undefined)[])
    if (!isText(identity?.scheme) || !isText(identity.id)) return false
  return true
}

function shapeRefusal(request: Request): ErrorCode | undefined {
  switch (request.kind) {
    case 'create':
    case 'delete':
    case 'setData':
    case 'check':
      return stepRefusal(request)
    case 'multi':
      return multiRefusal(request.steps)
    case 'setAcl':
      if (!isAcl(request.acl)) return 'INVALID_ACL'
      return unless(isText(request.path) && isInt32(request.version))
    case 'sync':
    case 'exists':
    case 'getData':
    case 'getChildren':
    case 'getAcl':
    case 'countDescendants':
    case 'addWatch':
    case 'removeWatches':
    case 'checkWatches':
      return unless(isText(request.path))
    case 'setWatches': {
      const { data, exist, child, persistent, persistentRecursive } = request
      return unless([data, exist, child, persistent, persistentRecursive].every(isTexts))
    }
    case 'getEphemerals':
      return unless(isText(request.prefix))
    case 'multiRead':
      return unless(Array.isArray(request.steps) && Array.from(request.steps).every(isReadStep))
    case 'reconfig':
      return unless(request.change === undefined || isMemberChange(request.change))
    case 'ping':
    case 'whoAmI':
    case 'closeSession':
    case 'invalid':
      return undefined
    case 'createSession':
    case 'reap':
    case 'authenticated':
      return 'BAD_ARGUMENTS'
    default:
      request satisfies never
      return 'BAD_ARGUMENTS'
  }
}

function multiRefusal(steps: readonly MultiStep[]): ErrorCode | undefined {
  if (!Array.isArray(steps)) return 'BAD_ARGUMENTS'
  for (const step of steps as readonly (MultiStep | undefined)[]) {
    const code = typeof step === 'object' && step !== null ? stepRefusal(step) : 'BAD_ARGUMENTS'
    if (code !== undefined) return code
  }
  return undefined
}

function stepRefusal(step: MultiStep): ErrorCode | undefined {
  switch (step.kind) {
    case 'create': {
      if (!isAcl(step.acl)) return 'INVALID_ACL'
      const { ephemeral, sequential } = step.mode ?? {}
      const mode = isSwitch(ephemeral) && isSwitch(sequential)
      return unless(isText(step.path) && isData(step.data) && mode && isLifetime(step.lifetime))
    }
    case 'setData':
      return unless(isText(step.path) && isData(step.data) && isInt32(step.version))
    case 'delete':
      return unless(isText(step.path) && isInt32(step.version))
    case 'check':
      return unless(isText(step.path) && isInt32(step.version) && isObservedState(step.read))
    default:
      step satisfies never
      return 'BAD_ARGUMENTS'
  }
}

function unless(sound: boolean): ErrorCode | undefined {
  return sound ? undefined : 'BAD_ARGUMENTS'
}

function isData(value: unknown): boolean {
  return value === null || isBytes(value)
}

function isLifetime(value: Lifetime | undefined): boolean {
  return (
    value === undefined || value?.kind === 'container' || (value?.kind === 'ttl' && typeof value.ttlMs === 'number')
  )
}

function isObservedState(value: ObservedState | undefined): boolean {
  return value === undefined || (['data', 'children', 'absence'].includes(value?.of) && isZxid(value.zxid))
}

function isReadStep(step: ReadStep | undefined): boolean {
  return (step?.kind === 'getData' || step?.kind === 'getChildren') && isText(step.path)
}

function isTexts(value: unknown): boolean {
  if (!Array.isArray(value)) return false
  for (const text of value) if (!isText(text)) return false
  return true
}

/** An upper bound: a surrogate pair counts as six bytes instead of four. */
export function utf8Bytes(text: string): number {
  let bytes = text.length
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unit > 0x7ff) bytes += 2
    else if (unit > 0x7f) bytes += 1
  }
  return bytes
}
