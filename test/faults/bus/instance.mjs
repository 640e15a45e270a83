// An instance of a service with a bus. It runs each line of its input as a command, and prints `= ` with the result.
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { start } from 'vivarium'
import { Bus, Lock, RateLimiter } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true, wait: true })
const bus = await Bus.open(zk, '/bus')
const lease = await new Lock(zk, `/locks/${process.pid}`).acquire()
const limiter = new RateLimiter(zk, '/limits/api', { limit: 100, windowMs: 600_000, durable: false, timeout: 30_000 })
const heard = { messages: 0, gaps: 0, silentLosses: 0 }
/** The number of each sender's last message, and how many gaps came before it. */
const last = new Map()
let sent = 0

bus.messages$('flood').subscribe(({ type, value }) => {
  if (type === 'gap') heard.gaps++
  if (type !== 'message') return
  const [number, gaps] = last.get(value[0]) ?? [0, 0]
  if (value[1] <= number || (value[1] > number + 1 && gaps === heard.gaps)) heard.silentLosses++
  last.set(value[0], [value[1], heard.gaps])
  heard.messages++
})

/** The time without what this thread has spent waiting for a processor, in ms. Only Linux tells that. */
function ownTime() {
  const waitedNs = process.platform === 'linux' ? readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ')[1] : 0
  return performance.now() - waitedNs / 1e6
}

const commands = {
  async flood(bytes, inFlight, ms) {
    const [text, end, turns] = ['x'.repeat(bytes), performance.now() + ms, []]
    let before = ownTime()
    const timer = setInterval(() => {
      const now = ownTime()
      turns.push(now - before)
      before = now
    }, 1)
    const publish = async () => {
      while (performance.now() < end) await bus.publish('flood', [process.pid, ++sent, text])
    }
    await Promise.all(Array.from({ length: inFlight }, publish))
    clearInterval(timer)
    turns.sort((a, b) => a - b)
    return { sent, p99Ms: turns[Math.floor(turns.length * 0.99)], longestMs: turns.at(-1) }
  },
  state: () => ({
    ...heard,
    links: bus.subscribers('flood'),
    holds: !lease.signal.aborted,
    epoch: zk.peer?.status.epoch,
  }),
  addresses: async () => (await zk.getChildren('/bus/instances', { fresh: true })).map(name => name.split('@')[1]),
  /** Takes a token of each of many keys, and resolves with the different counts. */
  async count() {
    const decisions = await Promise.all(Array.from({ length: 3000 }, (_, key) => limiter.take(`${key}`)))
    return [...new Set(decisions.map(({ remaining }) => 100 - remaining))]
  },
  serve: async () => void (await bus.serve('rooms', () => pause(20, process.pid))),
  /** Sends requests until the command `stop`. Resolves with the owners that have answered, and the errors. */
  async requests() {
    const results = new Set()
    let goesOn = true
    const call = async (_, key) => {
      while (goesOn) results.add(await bus.request('rooms', `${key}`, 0).catch(({ message }) => message))
    }
    const calls = Promise.all(Array.from({ length: 40 }, call))
    commands.stop = () => {
      goesOn = false
      return calls.then(() => [...results])
    }
    while (results.size < 2) await pause(10)
  },
}

for await (const line of createInterface(process.stdin)) {
  const [name, ...args] = JSON.parse(line)
  console.log(`= ${JSON.stringify((await commands[name](...args)) ?? null)}`)
}
process.exit()
