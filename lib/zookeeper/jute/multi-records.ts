/**
 * The encoding of multi and multiRead.
 *
 * - Each step is a header and a body. A final header ends the list. The response has the same form.
 * - A failed step has its code twice, in its header and in its body. The reply header reports no error.
 * - Every step takes some bytes, so the frame length bounds the number of steps.
 * - Results come in the order of the steps.
 */

import { zookeeperCodes } from '../../model/errors.ts'
import { unreachable } from '../../model/invariant.ts'
import type { CreateRequest, MultiStep, ReadStep } from '../../model/messages/request.ts'
import type { ErrorResponse, ReadStepResponse, StepResponse } from '../../model/messages/response.ts'
import { CONTAINER, type CreateMode, createModeFromFlag, type Lifetime } from '../../model/tree/create-mode.ts'
import { CHECK_READ, checkReadStep } from './extensions.ts'
import { createOf, readWatched, setDataOf, statRecord } from './model-values.ts'
import { OpCode } from './op-codes.ts'
import type { JuteReader } from './reader.ts'
import * as records from './records.ts'
import type { JuteWriter } from './writer.ts'

interface WireMulti {
  readonly steps: readonly MultiStep[]
  /** The type of each step's result, if it succeeds. */
  readonly resultTypes: readonly number[]
}

/**
 * Undefined if a create has no ACL: ZooKeeper 3.9 then rejects the whole multi before it gets a zxid.
 * A create with a TTL and without an ACL fails as a step.
 */
export function readMulti(reader: JuteReader): WireMulti | undefined {
  const steps: MultiStep[] = []
  const resultTypes: number[] = []
  for (;;) {
    const { type, done } = records.multiHeader.read(reader)
    if (done) return { steps, resultTypes }
    const step = readStep(type, reader)
    if (step === undefined) return undefined
    steps.push(step)
    resultTypes.push(resultType(type, step))
  }
}

function readStep(type: number, reader: JuteReader): MultiStep | undefined {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
      return readCreate(type, reader)
    case OpCode.createTtl:
      return readCreateTtl(reader)
    case OpCode.delete:
      return { kind: 'delete', ...records.versionRequest.read(reader) }
    case OpCode.setData:
      return setDataOf(records.setDataStep.read(reader))
    case OpCode.check:
      return { kind: 'check', ...records.versionRequest.read(reader) }
    case CHECK_READ:
      return checkReadStep.read(reader)
    default:
      return reader.fail(`invalid opcode in a multi: ${type}`)
  }
}

/**
 * In a multi, the container flag creates a container with any create opcode. An unknown flag, or one that needs a TTL,
 * makes the multi malformed.
 */
function readCreate(type: number, reader: JuteReader): CreateRequest | undefined {
  const { acl, ...record } = records.createStep.read(reader)
  const mode = createModeFromFlag(record.flags)
  if (mode.unknown || mode.ttl) reader.fail(`invalid create flag in a multi: ${record.flags}`)
  if (acl === null) return undefined
  return createOf({ ...record, acl }, type === OpCode.createContainer ? { kind: 'container' } : lifetimeOf(mode))
}

/** A TTL is ignored if the flag needs none. */
function readCreateTtl(reader: JuteReader): CreateRequest {
  const record = records.createTtlRequest.read(reader)
  const mode = createModeFromFlag(record.flags)
  return createOf(record, mode.ttl ? { kind: 'ttl', ttlMs: record.ttl } : lifetimeOf(mode))
}

function lifetimeOf(mode: CreateMode): Lifetime | undefined {
  return mode === CONTAINER ? { kind: 'container' } : undefined
}

/** The result includes a Stat for create2, containers and TTL znodes. */
function resultType(type: number, step: MultiStep): number {
  if (step.kind !== 'create') return OpCode[step.kind]
  return type === OpCode.create2 || step.lifetime !== undefined ? OpCode.create2 : OpCode.create
}

export function readMultiRead(reader: JuteReader): readonly ReadStep[] {
  const steps: ReadStep[] = []
  for (;;) {
    const { type, done } = records.multiHeader.read(reader)
    if (done) return steps
    if (type === OpCode.getData) steps.push(readWatched('getData', reader))
    else if (type === OpCode.getChildren) steps.push(readWatched('getChildren', reader))
    else reader.fail(`invalid opcode in a multiRead: ${type}`)
  }
}

export function writeMultiResults(
  writer: JuteWriter,
  types: readonly number[],
  results: readonly StepResponse[],
): void {
  for (const [at, result] of results.entries()) writeResult(writer, types[at]!, result)
  records.multiHeader.write(writer, records.MULTI_END)
}

export function writeReadResults(writer: JuteWriter, results: readonly ReadStepResponse[]): void {
  for (const result of results) {
    switch (result.kind) {
      case 'data':
        writeHeader(writer, OpCode.getData)
        records.dataResponse.write(writer, { data: result.data, stat: statRecord(result.stat) })
        break
      case 'children':
        writeHeader(writer, OpCode.getChildren)
        records.childrenResponse.write(writer, result)
        break
      case 'error':
        writeError(writer, result)
        break
      default:
        unreachable(result)
    }
  }
  records.multiHeader.write(writer, records.MULTI_END)
}

function writeResult(writer: JuteWriter, type: number, result: StepResponse): void {
  if (result.kind === 'error') return writeError(writer, result)
  writeHeader(writer, type)
  if (result.kind === 'stat') records.statResponse.write(writer, { stat: statRecord(result.stat) })
  if (result.kind !== 'created') return
  if (type === OpCode.create) records.pathResponse.write(writer, result)
  else records.createdResponse.write(writer, { path: result.path, stat: statRecord(result.stat) })
}

function writeHeader(writer: JuteWriter, type: number, err = 0): void {
  records.multiHeader.write(writer, { type, done: false, err })
}

function writeError(writer: JuteWriter, { code }: ErrorResponse): void {
  const err = zookeeperCodes[code]
  writeHeader(writer, OpCode.error, err)
  records.errorResponse.write(writer, { err })
}
