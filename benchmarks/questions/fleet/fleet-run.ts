/**
 * Starts and rolls one fleet in this process, and prints what each phase has cost as JSON. Started by fleet.ts.
 * The argument is the number of members. They have `join` and `autopilot`, and talk over TCP with a secret.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Peer } from '../../../lib/index.js'
import { tcp } from '../../../transports/tcp/index.js'
import { freePorts } from '../../ensembles/free-ports.js'
import { endAllAtExit, temporaryFolder } from '../../processes.js'

export interface Cost {
  /** Calls of the transport's `dial`: for links and for join requests, failed ones too. */
  readonly dials: number
  /** Of all members together, with the threads of LevelDB. */
  readonly cpuMs: number
  readonly ms: number
}

export type FleetCosts = Readonly<Record<'start' | 'restart' | 'replace', Cost>>

const SECRET = 'the secret of a benchmark on loopback'
const WARM_UP_SIZE = 10
/** A Deployment replaces this share of its pods at a time, by default. */
const SURGE = 0.25
/** A phase ends this long after its last member serves, so that it includes the work that follows. */
const SETTLE_MS = 1000

let dials = 0

class Fleet {
  /** By port. Discovery has a member from before it listens until it has closed. */
  readonly #members = new Map<number, Promise<Peer>>()
  readonly #folder: string | undefined

  /** Without a folder, the members are in memory. */
  constructor(folder?: string) {
    this.#folder = folder
  }

  async start(ports: readonly number[]): Promise<void> {
    for (const port of ports) this.#members.set(port, this.#open(port))
    await Promise.all(this.#members.values())
  }

  async stop(ports: readonly number[]): Promise<void> {
    await Promise.all(
      ports.map(async port => {
        await (await this.#members.get(port)!).close()
        this.#members.delete(port)
      }),
    )
  }

  async #open(port: number): Promise<Peer> {
    const transport = tcp({ host: '127.0.0.1', port, secret: SECRET })
    const dial = transport.dial.bind(transport)
    transport.dial = (address, options) => {
      dials += 1
      return dial(address, options)
    }
    const peer = await Peer.open({
      dataDir: this.#folder === undefined ? ':memory:' : join(this.#folder, String(port)),
      transport,
      join: () => [...this.#members.keys()].map(each => `tcp://127.0.0.1:${each}`),
      bootstrap: { expect: 3 },
      autopilot: true,
    })
    await peer.serving({ timeout: 600_000 })
    return peer
  }
}

async function costOf(phase: () => Promise<void>): Promise<Cost> {
  const [dialsBefore, cpuBefore, began] = [dials, process.cpuUsage(), performance.now()]
  await phase()
  const ms = performance.now() - began
  await sleep(SETTLE_MS)
  const { user, system } = process.cpuUsage(cpuBefore)
  return { dials: dials - dialsBefore, cpuMs: (user + system) / 1000, ms }
}

async function measure(size: number): Promise<FleetCosts> {
  const newPorts = await freePorts(3 * size)
  const [ports, oldPorts] = [newPorts.splice(0, size), newPorts.splice(0, size)]
  const onDisk = new Fleet(await temporaryFolder())
  const start = await costOf(() => onDisk.start(ports))
  const restart = await costOf(async () => {
    for (const port of ports) {
      await onDisk.stop([port])
      await onDisk.start([port])
    }
  })
  await onDisk.stop(ports)

  const inMemory = new Fleet()
  await inMemory.start(oldPorts)
  const surge = Math.ceil(size * SURGE)
  const replace = await costOf(async () => {
    for (let at = 0; at < size; at += surge) {
      await inMemory.start(newPorts.slice(at, at + surge))
      await inMemory.stop(oldPorts.slice(at, at + surge))
    }
  })
  await inMemory.stop(newPorts)
  return { start, restart, replace }
}

endAllAtExit()
// Loading and compiling the code would otherwise make the small fleet look expensive, and the ratio good.
await measure(WARM_UP_SIZE)
console.log(JSON.stringify(await measure(Number(process.argv[2]))))
