/** Runs `vivarium settings get`. Each instance tells its values itself, so they include defaults and variables. */
import { randomUUID } from 'node:crypto'
import { askConsumers } from '../../../client/calls/consumer-list.ts'
import { type Instance, type SettingKey, VALUES_QUESTION } from '../../../model/messages/consumers.ts'
import { systemClock } from '../../../platform/clock.ts'
import { pause } from '../../../platform/waits.ts'
import type { Call } from '../../command.ts'
import { aligned } from '../../output.ts'

const WAIT_MS = 5000
const REPEAT_MS = 50
/** Settings that have just opened count as a mirror until their next report. */
const REPORT_MS = 300

/** Instances of one service that have the same values. */
interface Group {
  readonly path: string
  readonly service: string | undefined
  readonly instances: string[]
  readonly keys: readonly SettingKey[]
  readonly revision: string | undefined
}

export async function getValues(call: Omit<Call, 'flags'>): Promise<number> {
  const { operands, out } = call
  const [, path = '', ...wanted] = operands
  const isWanted = ({ name }: SettingKey) => wanted.length === 0 || wanted.some(key => `${name}.`.startsWith(`${key}.`))
  const groups = new Map<string, Group>()
  const gaps: string[] = []
  for (const { name, service, consumers, silence } of await answers(call, path)) {
    if (silence !== undefined) gaps.push(`${name} does not answer: ${silence}`)
    for (const { path, keys: all, keysTotal = 0, isCurrent, findings, revision } of consumers) {
      if (all === undefined) gaps.push(`${name} does not tell its values of ${path}`)
      const keys = all?.filter(isWanted) ?? []
      if (all !== undefined && all.length < keysTotal && (wanted.length === 0 || keys.length < wanted.length))
        gaps.push(`${name} has ${keysTotal} keys of ${path}, and only ${all.length} of them can be shown`)
      if (!isCurrent) gaps.push(`${name} is behind the tree`)
      if (findings.some(({ kind }) => kind === 'refused'))
        out.notes([`${name} refuses a change of ${path}, and keeps its last valid values`])
      const id = JSON.stringify([path, service, keys, revision])
      if (keys.length > 0 && !groups.has(id)) groups.set(id, { path, service, instances: [], keys, revision })
      groups.get(id)?.instances.push(name)
    }
  }
  for (const [, group] of [...groups].sort(([a], [b]) => (a < b ? -1 : 1))) out.result(group, asText(group))
  if (groups.size + gaps.length === 0)
    gaps.push(`no instance has settings at ${path}${wanted.length > 0 ? ` with ${wanted.join(' or ')}` : ''}`)
  for (const message of gaps) out.diagnostic({ kind: 'incomplete', message }, message)
  return gaps.length === 0 ? 0 : 1
}

/** The instances with only their settings, once all have answered or the time is up. */
async function answers({ connect, signal }: Omit<Call, 'flags'>, path: string): Promise<Instance[]> {
  const zk = await connect()
  const since = await zk.sync('/', { signal })
  const clock = systemClock()
  const began = clock.now()
  const question = { id: VALUES_QUESTION + randomUUID(), candidate: [] }
  for (; ; await pause(clock, REPEAT_MS, signal)) {
    const list = await askConsumers(zk, path, question, { since, signal })
    const instances = list.instances.map(each => ({
      ...each,
      consumers: each.consumers.filter(({ kind }) => kind === 'settings'),
    }))
    const consumers = instances.flatMap(each => each.consumers)
    const isDone = consumers.every(({ question, isCurrent }) => question !== 'open' && isCurrent)
    const hasMirror = list.instances.some(each => each.consumers.some(({ kind }) => kind === 'mirror'))
    if (clock.now() - began >= (isDone ? (hasMirror ? REPORT_MS : 0) : WAIT_MS)) return instances
  }
}

function asText({ path, service, instances, keys, revision }: Group): string[] {
  const rows = keys.map(({ name, value = '?', from, at, variable }) => [name, value, at ?? variable ?? from])
  const title = `${path} of ${service ?? 'a client'} at ${instances.join(', ')}`
  return [revision === undefined ? title : `${title}, revision ${revision}`, ...aligned(rows).map(line => `  ${line}`)]
}
