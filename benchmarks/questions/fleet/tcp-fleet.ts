/** A fleet in this process, on real time: TCP on loopback with a secret, and LevelDB. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../../lib/cli/bench/free-ports.ts'
import { Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { temporaryFolder } from '../../processes.ts'
import type { Fleet, FleetOptions } from './rollouts.ts'

const SECRET = 'the secret of a benchmark on loopback'
const SERVING_MS_MAX = 600_000

export class TcpFleet implements Fleet {
  dials = 0
  readonly #ports: readonly number[]
  /** Undefined in memory. */
  readonly #folder: string | undefined
  readonly #peers = new Map<number, Promise<Peer>>()

  private constructor(ports: readonly number[], folder: string | undefined) {
    this.#ports = ports
    this.#folder = folder
  }

  static async open({ machines, inMemory }: FleetOptions): Promise<TcpFleet> {
    return new TcpFleet(await freePorts(machines), inMemory ? undefined : await temporaryFolder())
  }

  now(): number {
    return performance.now()
  }

  pass(ms: number): Promise<void> {
    return sleep(ms)
  }

  async start(machines: readonly number[]): Promise<void> {
    for (const machine of machines) this.#peers.set(machine, this.#open(machine))
    await Promise.all(this.#peers.values())
  }

  async stop(machines: readonly number[]): Promise<void> {
    await Promise.all(
      machines.map(async machine => {
        await (await this.#peers.get(machine)!).close()
        this.#peers.delete(machine)
      }),
    )
  }

  async #open(machine: number): Promise<Peer> {
    const transport = tcp({ host: '127.0.0.1', port: this.#ports[machine - 1]!, secret: SECRET })
    const dial = transport.dial.bind(transport)
    transport.dial = (address, options) => {
      this.dials += 1
      return dial(address, options)
    }
    const peer = await Peer.open({
      dataDir: this.#folder === undefined ? ':memory:' : join(this.#folder, String(machine)),
      transport,
      join: async () => [...this.#peers.keys()].map(each => `tcp://127.0.0.1:${this.#ports[each - 1]}`),
      bootstrap: { expect: 3 },
      autopilot: true,
    })
    await peer.serving({ timeout: SERVING_MS_MAX })
    return peer
  }
}
