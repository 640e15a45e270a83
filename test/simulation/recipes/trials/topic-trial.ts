/**
 * Callers that publish to a topic with a short backlog, and subscribe to it. They often resume by a token.
 * K13: a message is committed once at most, in the order of its publisher, and as the outcome of its call says.
 * A subscriber gets the committed messages in order, but for gaps that count those which had left the backlog.
 */
import type { Subscription } from 'rxjs'
import { text } from '../../../../lib/client/values/codec.js'
import { Topic, type TopicRecord } from '../../../../lib/recipes/index.js'
import { Violation } from '../../checkers/violation.js'
import type { Life } from '../life.js'
import type { MakeTrial } from './trial.js'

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
}

export const topicTrial: MakeTrial = ({ chain, random, noting }) => {
  const backlog = random.pick([3, 20, 200])
  const log: { readonly value: string; readonly path: string }[] = []
  const positions = new Map<string, number>()
  const refused = new Set<string>()
  /** The last committed number of each publisher. */
  const numbers: number[] = []
  /** By the name of the application. */
  const left = new Map<string, Progress>()
  const staying = new Map<Subscription, { readonly life: Life; readonly progress: Progress }>()

  const check = ({ name }: Life, progress: Progress, record: TopicRecord<string>): void => {
    progress.token = record.token
    progress.startMax ??= log.length
    if (record.type === 'gap') {
      if (record.missed === undefined) throw new Violation('K13', `${name} gets a gap of unknown size`)
      progress.passed += record.missed
      const last = progress.start === undefined ? undefined : log[progress.start + progress.passed - 1]
      if (last !== undefined && chain.now(last.path) !== undefined)
        throw new Violation('K13', `${name} misses ${last.value}, which is in the backlog`)
    } else if (record.type === 'message') {
      const position = positions.get(record.value) ?? Number.NaN
      progress.start ??= Math.min(progress.startMax, position - progress.passed)
      const expected = progress.start + progress.passed++
      if (position !== expected)
        throw new Violation('K13', `${name} gets ${record.value} in place of ${log[expected]?.value}`)
    }
  }

  const publish = async (life: Life, topic: Topic<string>, value: string): Promise<void> => {
    const timeout = random.withProbability(0.2) ? Math.ceil(random.between(0, 500)) : undefined
    const isPublished = await life.call(
      'publish',
      () => topic.publish(value, { timeout }).then(() => true),
      ['OPERATION_TIMEOUT', 'SESSION_EXPIRED'],
      ({ outcome }) => outcome === 'unknown' || refused.add(value),
    )
    if (isPublished ? !positions.has(value) : refused.has(value) && positions.has(value))
      throw new Violation('K13', `${life.name} is misinformed about whether ${value} was published`)
  }

  return {
    async work(life) {
      const topic = new Topic(life.zk.withCodec(text), PATH, { backlog })
      const publisher = numbers.push(0) - 1
      for (let number = 0; life.goesOn; ) {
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
    committed({ changes }) {
      for (const { type, path } of changes) {
        if (type !== 'created' || !path.startsWith(`${MESSAGES}/`)) continue
        const { value } = chain.now(path)!
        const [publisher, number] = value.split(' ').map(Number) as [number, number]
        if (refused.has(value)) throw new Violation('K13', `${value} is published after the outcome not-applied`)
        if (number <= numbers[publisher]!) throw new Violation('K13', `${value} is published twice, or out of order`)
        numbers[publisher] = number
        positions.set(value, log.push({ value, path }) - 1)
      }
    },
    unsettled() {
      for (const { life, progress } of staying.values()) {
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
