/** Encodes writes, alone and as steps of a multi. */

import type { CreateRequest, MultiStep } from '../../../model/messages/request.ts'
import { type CreatedResponse, DONE, errorResponse, type StepResponse } from '../../../model/messages/response.ts'
import { createModeFlag } from '../../../model/tree/create-mode.ts'
import type { Zxid } from '../../../model/zxid.ts'
import { CHECK_READ, checkReadStep } from '../../jute/extensions.ts'
import { aclRecord } from '../../jute/model-values.ts'
import { OpCode } from '../../jute/op-codes.ts'
import type { JuteReader } from '../../jute/reader.ts'
import * as records from '../../jute/records.ts'
import { text } from '../../jute/schema.ts'
import type { JuteWriter } from '../../jute/writer.ts'
import { Level, type ServerCapabilities } from '../dialects/server-capabilities.ts'
import { codeOf, readCreated, readStat } from './wire-answers.ts'
import { call, type WireCall } from './wire-call.ts'

const CONTAINER_FLAG = 4

export function stepCall(step: MultiStep, capabilities: ServerCapabilities): WireCall {
  switch (step.kind) {
    case 'create':
      return createCall(step, capabilities)
    case 'delete':
      return call(OpCode.delete, records.versionRequest, step)
    case 'setData':
      return call(OpCode.setData, records.setDataRequest, step, readStat)
    case 'check':
      if (step.read === undefined) return call(OpCode.check, records.versionRequest, step)
      return call(CHECK_READ, checkReadStep, { ...step, read: step.read })
  }
}

function createCall(step: CreateRequest, capabilities: ServerCapabilities): WireCall {
  const { path, data, acl, mode, lifetime } = step
  const record = { path, data, acl: acl.map(aclRecord), flags: createModeFlag(mode) }
  if (lifetime?.kind === 'ttl')
    return call(OpCode.createTtl, records.createTtlRequest, { ...record, ttl: lifetime.ttlMs }, readCreated)
  if (lifetime?.kind === 'container')
    return call(OpCode.createContainer, records.createRequest, { ...record, flags: CONTAINER_FLAG }, readCreated)
  if (capabilities.level >= Level.zookeeper35) return call(OpCode.create2, records.createRequest, record, readCreated)
  return call(OpCode.create, records.createRequest, record, (reader, zxid) =>
    readPath(reader, zxid, step, capabilities),
  )
}

export function multiCall(steps: readonly MultiStep[], capabilities: ServerCapabilities): WireCall {
  const calls = steps.map(step => stepCall(step, capabilities))
  return {
    opCode: OpCode.multi,
    write: writer => writeSteps(writer, calls),
    read(reader, zxid) {
      const results = withTimes(steps.map(step => readResult(reader, zxid, step, capabilities)))
      return { kind: 'multi', failed: results.some(({ kind }) => kind === 'error'), results }
    },
  }
}

export function writeSteps(writer: JuteWriter, calls: readonly WireCall[]): void {
  for (const { opCode, write } of calls) {
    records.multiHeader.write(writer, { type: opCode, done: false, err: -1 })
    write(writer)
  }
  records.multiHeader.write(writer, records.MULTI_END)
}

function readResult(reader: JuteReader, zxid: Zxid, step: MultiStep, capabilities: ServerCapabilities): StepResponse {
  const { type } = records.multiHeader.read(reader)
  if (type === OpCode.error) return errorResponse(codeOf(reader.int()))
  if (step.kind === 'create')
    return type === OpCode.create ? readPath(reader, zxid, step, capabilities) : readCreated(reader)
  return step.kind === 'setData' ? readStat(reader) : DONE
}

/** All steps share one timestamp. Copies it to the creates whose response has no Stat. */
function withTimes(results: StepResponse[]): StepResponse[] {
  const time = results.reduce((time, result) => time || ('stat' in result ? result.stat.mtime : 0), 0)
  if (time === 0) return results
  return results.map(result =>
    result.kind === 'created' && result.stat.ctime === 0
      ? { ...result, stat: { ...result.stat, ctime: time, mtime: time } }
      : result,
  )
}

/** Older servers return only the created path. The Stat is derived from the request, except for its times. */
function readPath(
  reader: JuteReader,
  zxid: Zxid,
  { data, mode }: CreateRequest,
  capabilities: ServerCapabilities,
): CreatedResponse {
  const stat = {
    czxid: zxid,
    mzxid: zxid,
    ctime: 0,
    mtime: 0,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: mode.ephemeral ? capabilities.session : undefined,
    dataLength: data?.length ?? 0,
    numChildren: 0,
    pzxid: zxid,
  }
  return { kind: 'created', path: text.read(reader), stat }
}
