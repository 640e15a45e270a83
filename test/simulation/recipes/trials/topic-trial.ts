/**
 * Callers that publish to a topic with a short backlog, and subscribe to it. They often resume by a token.
 * K13: a message is committed once at most, in the order of its publisher, and as the outcome of its call says.
 * A subscriber gets the committed messages in order, but for gaps that count those which had left the backlog.
 * A21: it gets a gap of unknown size at each lossy restore, whatever it had seen, and at most one for each restore.
 */
import type { Subscription } from 'rxjs'
import { text } from '../../../../lib/client/values/codec.ts'
import { Topic, type TopicRecord } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import { type Life, PATIENT_MS } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/topic'
const MESSAGES = `${PATH}/messages`

/** The progress of a subscriber, over all subscriptions that resume it. */
interface Progress {
  token?: string
  /** The length of the log at its first record. It must not begin later than that. */
  startMax?: number
  /** Its first position in the log. Unknown before its first message. */
  start?: number
  /** The messages that it got, or that its gaps counted. */
  passed: number
  /** Its last message. */
  last?: Message
  /** Its gaps of unknown size since. */
  gaps?: number
}

interface Message {
  readonly value: string
  readonly path: string
  readonly zxid: bigint
  readonly position: number
  /** The lossy restores before it. */
  readonly losses: number
  /** The ensembles that had begun before it. */
  readonly ensembles: number
}

export const topicTrial: MakeTrial = ({ chain, random, noting }) => {
  const backlog = random.pick([3, 20, 200])
  const log: Message[] = []
  /** Also those that a restore has lost. */
  const messages = new Map<string, Message>()
  let lossCount = 0
  /** The length of the log at the start of each ensemble. */
  const starts: number[] = []
  const lacksGap = ({ last, gaps }: Progress, losses: number) => last !== undefined && !gaps && last.losses < losses
  const refused = new Set<string>()
  /** The last committed number of each publisher. */
  const numbers: number[] = []
  /** By the name of the application. */
  const left = new Map<string, Progress>()
  const staying = new Map<Subscription, { readonly life: Life; readonly progress: Progress }>()

  const check = ({ name }: Life, progress: Progress, record: TopicRecord<string>): void => {
    progress.token = record.token
    progress.startMax ??= log.length
    if (record.type === 'gap' && record.missed === undefined) {
      const oldest = log.length - (chain.now(MESSAGES)?.children.length ?? 0)
      // A restore after a crash cannot know that it has lost nothing.
      const later = starts.slice(progress.last?.ensembles)
      const gaps = (progress.gaps ?? 0) + 1
      if (gaps > later.length) throw new Violation('K13', `${name} gets a gap of unknown size`)
      Object.assign(progress, { start: undefined, startMax: Math.max(oldest, ...later), passed: 0, gaps })
    } else if (record.type === 'gap') {
      progress.passed += record.missed!
      const last = progress.start === undefined ? undefined : log[progress.start + progress.passed - 1]
      if (last !== undefined && chain.now(last.path) !== undefined)
        throw new Violation('K13', `${name} misses ${last.value}, which is in the backlog`)
    } else if (record.type === 'message') {
      const message = messages.get(record.value)
      const { position = Number.NaN, losses = 0 } = message ?? {}
      if (lacksGap(progress, losses)) throw new Violation('A21', `${name} gets no gap at a lossy restore`)
      Object.assign(progress, { last: message, gaps: 0 })
      progress.start ??= Math.min(progress.startMax, position - progress.passed)
      const expected = progress.start + progress.passed++
      if (position !== expected)
        throw new Violation('K13', `${name} gets ${record.value} in place of ${log[expected]?.value}`)
    }
  }

  const publish = async (life: Life, topic: Topic<string>, value: string): Promise<void> => {
    const timeout = random.withProbability(0.2) ? Math.ceil(random.between(0, 500)) : PATIENT_MS
    const isPublished = await life.call(
      'publish',
      () => topic.publish(value, { timeout }).then(() => true),
      ['OPERATION_TIMEOUT', 'SESSION_EXPIRED'],
      ({ outcome }) => outcome === 'unknown' || refused.add(value),
    )
    if (isPublished ? !messages.has(value) : refused.has(value) && messages.has(value))
      throw new Violation('K13', `${life.name} is misinformed about whether ${value} was published`)
  }

  return {
    async work(life) {
      const topic = new Topic(life.zk.withCodec(text), PATH, { backlog })
      const publisher = numbers.push(0) - 1
      for (let number = 0; life.goesOn;) {
        const progress = (random.withProbability(0.8) ? left.get(life.name) : undefined) ?? { passed: 0 }
        left.delete(life.name)
        const subscription = topic.messages$({ since: progress.token }).subscribe({
          next: record => life.process.alive && noting(async () => check(life, progress, record)),
          error: error => noting(() => life.call('messages$', () => Promise.reject(error))),
        })
        for (let rounds = random.below(40); rounds >= 0 && life.goesOn; rounds--) {
          const values = Array.from({ length: 1 + random.below(3) }, () => `${publisher} ${++number}`)
          await Promise.all(values.map(value => publish(life, topic, value)))
          await life.pause(random.waiting(100))
        }
        if (life.lives && !life.goesOn) return void staying.set(subscription, { life, progress })
        subscription.unsubscribe()
        left.set(life.name, progress)
        await life.pause(random.waiting(200))
      }
    },
    wentBack(kept) {
      for (; log.length > 0 && log.at(-1)!.zxid > kept; log.pop()) {
        const [publisher, number] = log.at(-1)!.value.split(' ').map(Number) as [number, number]
        numbers[publisher] = number - 1
      }
      lossCount += 1
      for (const [index, start] of starts.entries()) starts[index] = Math.min(start, log.length)
    },
    newEnsemble() {
      starts.push(log.length)
    },
    committed({ changes, zxid }) {
      for (const { type, path } of changes) {
        if (type !== 'created' || !path.startsWith(`${MESSAGES}/`)) continue
        const { value } = chain.now(path)!
        const [publisher, number] = value.split(' ').map(Number) as [number, number]
        if (refused.has(value)) throw new Violation('K13', `${value} is published after the outcome not-applied`)
        if (number <= numbers[publisher]!) throw new Violation('K13', `${value} is published twice, or out of order`)
        numbers[publisher] = number
        log.push({ value, path, zxid, position: log.length, losses: lossCount, ensembles: starts.length })
        messages.set(value, log.at(-1)!)
      }
    },
    unsettled() {
      for (const { life, progress } of staying.values()) {
        if (life.lives && lacksGap(progress, lossCount)) return { row: 'A21', what: `${life.name} lacks a gap` }
        const behind = log.length - (progress.start ?? progress.startMax ?? 0) - progress.passed
        if (life.lives && behind > 0) return { row: 'K13', what: `${life.name} lacks ${behind} messages` }
      }
      const size = chain.now(MESSAGES)?.children.length ?? 0
      if (size > 1.1 * backlog) return { row: 'K13', what: `the backlog of ${backlog} has ${size} messages` }
      const receipts = (chain.now(PATH)?.children ?? []).filter(name => name !== 'messages')
      return receipts.length === 0 ? undefined : { row: 'K6', what: `${receipts} is left in ${PATH}` }
    },
    async end() {
      for (const [subscription, { life }] of staying)
        if (life.process.alive) life.process.enter(() => subscription.unsubscribe())
    },
  }
}
