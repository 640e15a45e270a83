/**
 * Instances of a bus that come and go, publish and subscribe. An operator sometimes deletes the key.
 * K15: a subscriber gets a message at most once, and those of one sender in order. Each message that it misses after
 * its start is followed by a gap, before the next one of that sender. When all faults are over, all are linked again.
 */
import type { Subscription } from 'rxjs'
import { text } from '../../../../lib/client/values/codec.ts'
import { Bus, type BusRecord } from '../../../../lib/recipes/index.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Life } from '../life.ts'
import type { MakeTrial } from './trial.ts'

const PATH = '/recipes/bus'
const SUBJECTS = ['a', 'b']
/** Eight of these do not fit into the queue of a stalled link, and 68 into none. */
const LARGE = 'x'.repeat(1_000_000)

/** Times are numbers of events of this trial. */
interface Sender {
  readonly life: Life
  /** When it published each message, by subject. */
  readonly published: ReadonlyMap<string, number[]>
  /** When its znode was deleted. What it publishes later needs a gap only if it comes back. */
  listedUntil: number
}

interface Listener {
  readonly life: Life
  readonly subject: string
  startedAt?: number
  gapAt: number
  /** The position of the last message of each sender. */
  readonly last: Map<Sender, number>
}

export const busTrial: MakeTrial = ({ chain, random, noting }) => {
  let time = 0
  let bursts = random.pick([0, 0, 2])
  /** Two instances that only dial would never be linked. */
  let onlyDials: Life | undefined
  const senders: Sender[] = []
  const byZnode = new Map<string, Sender>()
  const staying: { readonly bus: Bus<string>; readonly life: Life; readonly listeners: readonly Listener[] }[] = []

  const isSilent = ({ startedAt = Number.POSITIVE_INFINITY, gapAt }: Listener, lostAt: number | undefined): boolean =>
    lostAt !== undefined && lostAt > startedAt && lostAt > gapAt

  const check = (listener: Listener, record: BusRecord<string>): void => {
    const { life, subject, last } = listener
    if ((record.type === 'start') !== (listener.startedAt === undefined))
      throw new Violation('K15', `${life.name} does not get one start first`)
    if (record.type === 'start') listener.startedAt = ++time
    else if (record.type === 'gap') listener.gapAt = ++time
    else {
      const [from, to, number] = record.value.slice(0, 40).split(' ')
      const [sender, position] = [senders[Number(from)]!, Number(number)]
      const before = last.get(sender) ?? -1
      if (to !== subject || position <= before)
        throw new Violation('K15', `${life.name} gets ${from} ${to} ${number} after ${before} of ${subject}`)
      if (position > before + 1 && isSilent(listener, sender.published.get(subject)![position - 1]))
        throw new Violation('K15', `${life.name} gets ${from} ${to} ${number} after ${before}, without a gap`)
      last.set(sender, position)
    }
  }

  const listen = (life: Life, bus: Bus<string>, subject: string): readonly [Listener, Subscription] => {
    const listener: Listener = { life, subject, gapAt: 0, last: new Map() }
    const subscription = bus.messages$(subject).subscribe({
      next: record => life.process.alive && noting(async () => check(listener, record)),
      error: error => noting(() => life.call('messages$', () => Promise.reject(error))),
    })
    return [listener, subscription]
  }

  const publish = async (life: Life, bus: Bus<string>, from: number, rest: string): Promise<void> => {
    const subject = rest === LARGE ? SUBJECTS[0]! : random.pick(SUBJECTS)
    const times = senders[from]!.published.get(subject)!
    const value = `${from} ${subject} ${times.push(++time) - 1} ${rest}`
    // A bus that has ended refuses all later messages too.
    await life.call(
      'publish',
      () => bus.publish(subject, value),
      [],
      () => times.pop(),
    )
  }

  const takePart = async (life: Life, bus: Bus<string>, from: number): Promise<void> => {
    const listening = new Map<string, ReturnType<typeof listen>>()
    for (let rounds = random.pick([1, 20, 200]); rounds > 0 && life.goesOn; rounds--) {
      for (const subject of SUBJECTS) {
        if (random.withProbability(0.02)) listening.get(subject)?.[1].unsubscribe()
        if (listening.get(subject)?.[1].closed !== false) listening.set(subject, listen(life, bus, subject))
      }
      const isBurst = random.withProbability(0.02) && bursts-- > 0
      const length = isBurst ? random.pick([9, 9, 9, 70]) : random.below(4)
      await Promise.all(Array.from({ length }, () => publish(life, bus, from, isBurst ? LARGE : '')))
      if (random.withProbability(0.002))
        await life.call('delete', () => life.zk.delete(`${PATH}/key`), [
          'NO_NODE',
          'CONNECTION_LOSS',
          'SESSION_EXPIRED',
        ])
      if (rounds > 1) await life.pause(random.waiting(60))
    }
    if (life.lives && !life.goesOn)
      staying.push({ bus, life, listeners: [...listening.values()].map(([each]) => each) })
    else await life.call('close', () => bus.close())
  }

  return {
    async work(life) {
      while (life.goesOn) {
        const published = new Map(SUBJECTS.map(subject => [subject, []]))
        const from = senders.push({ life, published, listedUntil: 0 }) - 1
        const listens = onlyDials?.process.alive === true || random.withProbability(0.8)
        if (!listens) onlyDials = life
        const bus = await life.wait('open', limits =>
          Bus.open(life.zk.withCodec(text), PATH, { ...limits, name: `${from}`, listen: listens }),
        )
        if (bus !== undefined) await takePart(life, bus, from)
        if (!listens && life.goesOn) onlyDials = undefined
        await life.pause(random.waiting(100))
      }
    },
    committed({ changes }) {
      for (const { type, path } of changes) {
        if (!path.startsWith(`${PATH}/instances/`)) continue
        if (type === 'created') byZnode.set(path, senders[Number(JSON.parse(chain.now(path)!.value).data)]!)
        byZnode.get(path)!.listedUntil = type === 'deleted' ? ++time : Number.POSITIVE_INFINITY
      }
    },
    unsettled() {
      const living = staying.filter(({ life }) => life.lives)
      for (const { bus, life, listeners } of living) {
        for (const listener of listeners) {
          const { subject, last } = listener
          const all = living.filter(each => each.listeners.length > 0).length
          if (listener.startedAt === undefined || bus.subscribers(subject) !== all)
            return { row: 'K15', what: `${life.name} has ${bus.subscribers(subject)} of ${all} links` }
          for (const [from, sender] of senders.entries()) {
            const missing = sender.published.get(subject)!.slice((last.get(sender) ?? -1) + 1)
            if (missing.some(at => at < sender.listedUntil && isSilent(listener, at)))
              return { row: 'K15', what: `${life.name} misses the last messages of ${from} without a gap` }
          }
        }
      }
      return undefined
    },
    end: () => Promise.all(staying.map(({ bus, life }) => life.process.alive && bus.close())),
  }
}
