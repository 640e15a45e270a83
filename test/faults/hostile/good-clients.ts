/**
 * Well-behaved clients, in a process of their own, so that they measure the server and not the attackers.
 * - They write and read at a slow, steady pace, and every request must be answered.
 * - Now and then a new client connects. If it is turned away it tries again, as ZooKeeper's clients do.
 * - Only one client has a request in flight, so the time that its answer waited for a processor is known.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import type { Jute } from '../../../lib/zookeeper/jute/schema.ts'
import { WireClient } from '../../support/zookeeper/wire-client.ts'
import { plan, takeOrders } from '../harness/parent.mjs'
import { ProcessorWait } from './processor-wait.ts'

/** The measurements since the last report. */
export interface Report {
  readonly answered: number
  readonly p99Ms: number
  /** The p99 without the time spent waiting for a processor. */
  readonly servedP99Ms: number
  /** New sessions, the number of repeated attempts, and the p99 time to connect with those attempts included. */
  readonly newSessions: number
  readonly turnedAway: number
  readonly connectP99Ms: number
}

const CLIENTS = 4
const PACE_MS = 10
/** One in this many rounds has a new client. */
const NEW_SESSION_ROUNDS = 8
const ATTEMPT_AGAIN_MS = 50
const ACL = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
const { port, serverPid } = plan as { port: number; serverPid: number }
const wait = new ProcessorWait([serverPid, process.pid])
let times: number[] = []
let served: number[] = []
let connectTimes: number[] = []
let turnedAway = 0

async function behave(): Promise<never> {
  const clients = new Map<string, WireClient>()
  for (let at = 0; at < CLIENTS; at++) clients.set(`/good-${at}`, await WireClient.connect(port))
  for (const [path, client] of clients)
    await timed(client, OpCode.create, records.createRequest, { path, data: null, acl: ACL, flags: 0 })
  for (let round = 0; ; round++) {
    for (const [path, client] of clients) {
      await timed(client, OpCode.setData, records.setDataRequest, { path, data: Buffer.from('x'), version: -1 })
      await timed(client, OpCode.getData, records.watchRequest, { path, watch: false })
    }
    if (round % NEW_SESSION_ROUNDS === 0) await openNewSession()
    await pause(PACE_MS)
  }
}

async function timed<B>(client: WireClient, opCode: number, body: Jute<B>, value: B): Promise<void> {
  const waited = wait.ms
  const began = performance.now()
  const { err } = await client.ask(opCode, body, value)
  const took = performance.now() - began
  times.push(took)
  served.push(Math.max(0, took - (wait.ms - waited)))
  client.frames.length = 0
  if (err !== 0) throw new Error(`a request of a well-behaved client failed with ${err}`)
}

async function openNewSession(): Promise<void> {
  const began = performance.now()
  let client = await WireClient.connect(port)
  while (client.responseBytes === undefined) {
    turnedAway += 1
    await pause(ATTEMPT_AGAIN_MS)
    client = await WireClient.connect(port)
  }
  connectTimes.push(performance.now() - began)
  const { err } = await client.ask(OpCode.closeSession)
  if (err !== 0) throw new Error(`closing the session of a well-behaved client failed with ${err}`)
  await client.close()
}

function p99(all: number[]): number {
  return all.sort((a, b) => a - b)[Math.floor(all.length * 0.99)] ?? 0
}

function takeReport(): Report {
  const report = {
    answered: times.length,
    p99Ms: p99(times),
    servedP99Ms: p99(served),
    newSessions: connectTimes.length,
    turnedAway,
    connectP99Ms: p99(connectTimes),
  }
  times = []
  served = []
  connectTimes = []
  turnedAway = 0
  return report
}

export type ClientOrders = { takeReport: typeof takeReport }
takeOrders({ takeReport })
void behave()
