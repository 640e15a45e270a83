/** Encodes client requests in ZooKeeper's protocol. translate.ts decodes them at the server. */

import type { MemberChange } from '../../../model/members/member-list.ts'
import type { ClientRequest, ReadStep } from '../../../model/messages/request.ts'
import { errorResponse, type ReadStepResponse } from '../../../model/messages/response.ts'
import { memberChange, vivariumMark } from '../../jute/extensions.ts'
import { aclRecord } from '../../jute/model-values.ts'
import { addWatchModes, OpCode, watchTypes } from '../../jute/op-codes.ts'
import type { JuteReader } from '../../jute/reader.ts'
import { recordOf } from '../../jute/reconfig-text.ts'
import * as records from '../../jute/records.ts'
import { Level, type ServerCapabilities } from '../dialects/server-capabilities.ts'
import * as answers from './wire-answers.ts'
import { bareCall, call, type WireCall } from './wire-call.ts'
import { multiCall, stepCall, writeSteps } from './write-calls.ts'

/** Undefined if the protocol has no such request. */
export function wireCall(request: ClientRequest, capabilities: ServerCapabilities): WireCall | undefined {
  switch (request.kind) {
    case 'getData':
      return call(OpCode.getData, records.watchRequest, request, answers.readData)
    case 'exists':
      return call(OpCode.exists, records.watchRequest, request, answers.readStat)
    case 'getChildren':
      return call(OpCode.getChildren2, records.watchRequest, request, answers.readChildren)
    case 'create':
    case 'delete':
    case 'setData':
      return stepCall(request, capabilities)
    case 'multi':
      return multiCall(request.steps, capabilities)
    case 'multiRead':
      return multiReadCall(request.steps)
    case 'setAcl':
      return call(
        OpCode.setAcl,
        records.setAclRequest,
        { ...request, acl: request.acl.map(aclRecord) },
        answers.readStat,
      )
    case 'getAcl':
      return call(OpCode.getAcl, records.pathRequest, request, answers.readAcl)
    case 'sync':
      return call(OpCode.sync, records.syncRequest, request)
    case 'getEphemerals':
      return call(OpCode.getEphemerals, records.ephemeralsRequest, { prefixPath: request.prefix }, answers.readPaths)
    case 'countDescendants':
      return call(OpCode.getAllChildrenNumber, records.pathRequest, request, answers.readCount)
    case 'whoAmI':
      return bareCall(OpCode.whoAmI, answers.readIdentities)
    case 'addWatch':
      return call(OpCode.addWatch, records.addWatchRequest, { ...request, mode: addWatchModes.indexOf(request.mode) })
    case 'removeWatches':
    case 'checkWatches':
      return call(OpCode[request.kind], records.watchesOfType, {
        ...request,
        type: watchTypes.indexOf(request.type) + 1,
      })
    case 'setWatches':
      return call(OpCode.setWatches2, records.setWatches2Request, {
        relativeZxid: request.since,
        dataWatches: request.data,
        existWatches: request.exist,
        childWatches: request.child,
        persistentWatches: request.persistent,
        persistentRecursiveWatches: request.persistentRecursive,
      })
    case 'reconfig':
      return reconfigCall(request.change ?? {}, capabilities)
    case 'auth':
      return call(OpCode.auth, records.authPacket, { type: 0, ...request })
    case 'ping':
    case 'closeSession':
      return bareCall(OpCode[request.kind])
    default:
      return undefined
  }
}

function reconfigCall(change: MemberChange, { level }: ServerCapabilities): WireCall {
  const plain = call(OpCode.reconfig, records.reconfigRequest, recordOf(change), answers.readData)
  if (level !== Level.vivarium) return plain
  return {
    ...plain,
    write(writer) {
      plain.write(writer)
      vivariumMark.write(writer, true)
      memberChange.write(writer, change)
    },
  }
}

/** In a multiRead, `getChildren` returns no Stat, so a `getData` before it fetches the Stat. */
function multiReadCall(steps: readonly ReadStep[]): WireCall {
  const calls = steps.flatMap(step => {
    const opCodes = step.kind === 'getData' ? [OpCode.getData] : [OpCode.getData, OpCode.getChildren]
    return opCodes.map(opCode => call(opCode, records.watchRequest, step))
  })
  const result = (step: ReadStep, reader: JuteReader): ReadStepResponse => {
    const data = readResult(reader, answers.readData)
    if (step.kind === 'getData') return data
    const children = readResult(reader, answers.readNames)
    if ('code' in children) return children
    return data.kind === 'error' ? data : { kind: 'children', children, stat: data.stat }
  }
  return {
    opCode: OpCode.multiRead,
    write: writer => writeSteps(writer, calls),
    read: reader => ({ kind: 'multiRead', results: steps.map(step => result(step, reader)) }),
  }
}

function readResult<R>(reader: JuteReader, read: (reader: JuteReader) => R) {
  const { type } = records.multiHeader.read(reader)
  return type === OpCode.error ? errorResponse(answers.codeOf(reader.int())) : read(reader)
}
