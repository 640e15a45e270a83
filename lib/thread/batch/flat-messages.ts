/**
 * The frequent messages between the threads, as a flat list of numbers and strings. A structured clone of an object
 * writes the name of each field, and looks it up again. Both threads run one release, so this layout may change freely.
 */
import { type ClientRequest, isZnodeWrite, traceOf } from '../../model/messages/request.ts'
import { DONE, type Response } from '../../model/messages/response.ts'
import type { TraceContext } from '../../model/messages/trace-context.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { AS_CONTAINER, createModeFlag, createModeFromFlag, type Lifetime } from '../../model/tree/create-mode.ts'
import type { Stat } from '../../model/tree/znode.ts'
import type { ToApplication, ToPeer } from '../messages.ts'
import { FlatUnion, type ValueReader, type ValueWriter } from './values.ts'

const lookUp = <Kind extends string>(kind: Kind) => ({
  write: (to: ValueWriter, { path, watch }: { path: string; watch: boolean }) => to.put(path).put(watch),
  read: (from: ValueReader) => ({ kind, path: from.next<string>(), watch: from.next<boolean>() }),
})

const requests: FlatUnion<ClientRequest> = new FlatUnion<ClientRequest>({
  create: {
    write(to, { path, data, acl, mode, lifetime }) {
      to.put(path).data(data).acl(acl).put(createModeFlag(mode))
      to.put(lifetime?.kind === 'container' || lifetime)
    },
    read: from => ({
      kind: 'create',
      path: from.next(),
      data: from.data(),
      acl: from.acl(),
      mode: createModeFromFlag(from.next()),
      lifetime: lifetimeOf(from.next()),
    }),
  },
  delete: {
    write: (to, { path, version }) => to.put(path).put(version),
    read: from => ({ kind: 'delete', path: from.next(), version: from.next() }),
  },
  setData: {
    write: (to, { path, data, version }) => to.put(path).data(data).put(version),
    read: from => ({ kind: 'setData', path: from.next(), data: from.data(), version: from.next() }),
  },
  check: {
    write: (to, { path, version, read }) => to.put(path).put(version).put(read),
    read: from => ({ kind: 'check', path: from.next(), version: from.next(), read: from.next() }),
  },
  multi: {
    write: (to, { steps }) => requests.writeList(to, steps),
    read: from => ({ kind: 'multi', steps: requests.readList(from) }),
  },
  multiRead: {
    write: (to, { steps }) => requests.writeList(to, steps),
    read: from => ({ kind: 'multiRead', steps: requests.readList(from) }),
  },
  exists: lookUp('exists'),
  getData: lookUp('getData'),
  getChildren: lookUp('getChildren'),
  getAcl: {
    write: (to, { path }) => to.put(path),
    read: from => ({ kind: 'getAcl', path: from.next() }),
  },
  addWatch: {
    write: (to, { path, mode, wantsSiblings }) => to.put(path).put(mode).put(wantsSiblings),
    read: from => ({ kind: 'addWatch', path: from.next(), mode: from.next(), wantsSiblings: from.next() }),
  },
  removeWatches: {
    write: (to, { path, type }) => to.put(path).put(type),
    read: from => ({ kind: 'removeWatches', path: from.next(), type: from.next() }),
  },
})

const responses: FlatUnion<Response> = new FlatUnion<Response>({
  done: { write: () => undefined, read: () => DONE },
  error: {
    write: (to, { code }) => to.put(code),
    read: from => ({ kind: 'error', code: from.next() }),
  },
  stat: {
    write: (to, { stat }) => writeStat(to, stat),
    read: from => ({ kind: 'stat', stat: readStat(from) }),
  },
  created: {
    write: (to, { path, stat }) => writeStat(to.put(path), stat),
    read: from => ({ kind: 'created', path: from.next(), stat: readStat(from) }),
  },
  data: {
    write: (to, { data, stat }) => writeStat(to.data(data), stat),
    read: from => ({ kind: 'data', data: from.data(), stat: readStat(from) }),
  },
  children: {
    write: (to, { children, stat }) => writeStat(to.put(children), stat),
    read: from => ({ kind: 'children', children: from.next(), stat: readStat(from) }),
  },
  acl: {
    write: (to, { acl, stat }) => writeStat(to.acl(acl), stat),
    read: from => ({ kind: 'acl', acl: from.acl(), stat: readStat(from) }),
  },
  multi: {
    write: (to, { failed, results }) => responses.writeList(to.put(failed), results),
    read: from => ({ kind: 'multi', failed: from.next(), results: responses.readList(from) }),
  },
  multiRead: {
    write: (to, { results }) => responses.writeList(to, results),
    read: from => ({ kind: 'multiRead', results: responses.readList(from) }),
  },
  unstored: {
    write: (to, { needs, response }) => responses.writeList(to.zxid(needs), [response]),
    read: from => ({ kind: 'unstored', needs: from.zxid(), response: responses.readList(from)[0]! }),
  },
})

export const flatMessages = new FlatUnion<ToPeer | ToApplication>({
  request: {
    write(to, { id, cxid, request }) {
      to.put(id).put(cxid).put(traceOf(request))
      requests.write(to.put(isZnodeWrite(request) ? request.durable : undefined), request)
    },
    read: from => ({ kind: 'request', id: from.next(), cxid: from.next(), request: readRequest(from) }),
  },
  reply: {
    write: (to, { id, cxid, zxid, response }) => responses.write(to.put(id).put(cxid).zxid(zxid), response),
    read: from => ({
      kind: 'reply',
      id: from.next(),
      cxid: from.next(),
      zxid: from.zxid(),
      response: responses.read(from),
    }),
  },
  event: {
    write(to, { id, event: { type, path, zxid, siblings } }) {
      to.put(id).put(siblings).put(type).put(path)
      if (zxid === undefined) to.put(false)
      else to.put(true).zxid(zxid)
    },
    read: from => ({ kind: 'event', id: from.next(), event: readEvent(from) }),
  },
})

function lifetimeOf(value: Lifetime | true | undefined): Lifetime | undefined {
  return value === true ? AS_CONTAINER : value
}

function readRequest(from: ValueReader): ClientRequest {
  const trace = from.next<TraceContext | undefined>()
  const durable = from.next<boolean | undefined>()
  const request = requests.read(from)
  if (durable !== undefined) Object.assign(request, { durable })
  return trace === undefined ? request : Object.assign(request, { trace })
}

function readEvent(from: ValueReader): WatchEvent {
  const siblings = from.next<string[] | undefined>()
  const event: WatchEvent = { type: from.next(), path: from.next(), zxid: from.next() ? from.zxid() : undefined }
  return siblings === undefined ? event : Object.assign(event, { siblings })
}

function writeStat(to: ValueWriter, stat: Stat): void {
  to.zxid(stat.czxid).zxid(stat.mzxid).zxid(stat.pzxid).put(stat.ctime).put(stat.mtime)
  to.put(stat.version).put(stat.cversion).put(stat.aversion)
  to.put(stat.ephemeralOwner).put(stat.dataLength).put(stat.numChildren)
}

function readStat(from: ValueReader): Stat {
  return {
    czxid: from.zxid(),
    mzxid: from.zxid(),
    pzxid: from.zxid(),
    ctime: from.next(),
    mtime: from.next(),
    version: from.next(),
    cversion: from.next(),
    aversion: from.next(),
    ephemeralOwner: from.next(),
    dataLength: from.next(),
    numChildren: from.next(),
  }
}
