/** One process that runs the real `start()`. Only its clock, signals, network, store adapter and exit are simulated. */
import { EventEmitter } from 'node:events'
import type { PeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { Logger } from '../../../../lib/platform/logger.ts'
import { attachBusNetwork } from '../../../../lib/platform/transport/bus-network.ts'
import type { BackendDependencies, OpenPeer } from '../../../../lib/start/backend.ts'
import { type Runtime, takeInstance } from '../../../../lib/start/instance.ts'
import type { OwnOptions } from '../../../../lib/start/own-options.ts'
import { type Machine, openOwnPeer } from '../../../../lib/start/own-peer.ts'
import { memberOptions } from '../../../../lib/start/peer-variables.ts'
import type { StartOptions } from '../../../../lib/start/start-options.ts'
import type { StartedClient } from '../../../../lib/start/started-client.ts'
import { virtualBusNetwork } from '../../../../lib/testing/virtual/virtual-bus-network.ts'
import { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'
import { VirtualAddress } from './addresses/virtual-address.ts'
import { openInThread, type ThreadDependencies } from './peer-thread.ts'
import type { VirtualStore } from './virtual-store.ts'

interface ProcessDependencies extends Omit<ThreadDependencies, 'process' | 'mainThread' | 'lock'> {
  readonly store: VirtualStore
  readonly logger: Logger
  /** They override the options that the variables give. */
  readonly options: Partial<PeerOptions>
  readonly choosesAddress?: boolean | undefined
  exited(): void
}

const noSockets: Machine['sockets'] = {
  running: async () => [],
  isInOwnPlace: () => false,
  listen: async () => () => undefined,
}

export class StartedProcess {
  /** All its threads. */
  readonly process: VirtualProcess
  readonly mainThread: VirtualProcess
  readonly signals = new EventEmitter()
  readonly address: VirtualAddress
  readonly #dependencies: ProcessDependencies

  constructor(dependencies: ProcessDependencies) {
    const { time, random, machine, network } = dependencies
    this.#dependencies = dependencies
    this.address = new VirtualAddress(machine)
    this.process = new VirtualProcess(time, { timerLateMs: () => random.between(0, 2) })
    this.mainThread = this.process.thread({ offsetMs: random.below(1_000_000), sleeps: true }, () => undefined)
    attachBusNetwork(this.mainThread.clock, virtualBusNetwork(network, machine.addressNumber, this.mainThread))
  }

  start(options: StartOptions): Promise<StartedClient> {
    const { process, mainThread, signals } = this
    const runtime: Runtime = {
      global: {},
      now: () => mainThread.clock.now(),
      signals,
      schedule: mainThread.clock.schedule,
      watchHttp: () => undefined,
      exitSoon: () => void mainThread.after(0, () => this.exit()),
      openBackend: given => openOwnPeer(given, { sockets: noSockets, options: async () => this.#options(given) }),
    }
    const openPeer: OpenPeer = (given, waiting, thread) => {
      // A story may kill a process before its first event. Its microtasks still run.
      if (!process.alive) return new Promise(() => undefined)
      thread?.byDefault?.started()
      if (this.address.isTentative) return Promise.reject(new ZooKeeperError('TRANSPORT_FAILED', 'EADDRNOTAVAIL'))
      const { store, machine } = this.#dependencies
      const lock = 'store' in this.#dependencies.options ? undefined : store.lock(machine, process)
      return openInThread(given, waiting, { ...this.#dependencies, process, mainThread, lock })
    }
    return takeInstance({ ...options, logger: this.#dependencies.logger }, openPeer, runtime)
  }

  /** Sends SIGTERM, which ends a process without a listener. */
  terminate(): void {
    this.mainThread.after(0, () => this.signals.emit('SIGTERM', 'SIGTERM') || this.exit())
  }

  /** @param silently the machine fails too, so its connections stay open */
  exit(silently = false): void {
    const { machine, network, store, exited } = this.#dependencies
    if (!this.process.alive) return
    machine.crash(silently)
    this.process.kill()
    network.crashed(this.mainThread, silently)
    store.reap()
    exited()
  }

  #options({ variables, logger, signal }: BackendDependencies): OwnOptions {
    const { machine, network, random, store, options } = this.#dependencies
    const { peer, tcp } = memberOptions(variables)
    variables.throwIfRefused()
    const make = (): PeerOptions => ({
      ...{ ...peer, logger, signal, random, clock: this.mainThread.clock },
      transport: network.transport(machine.addressNumber, this.mainThread),
      store: store.adapter(machine, this.process),
      storeSecret: tcp.secret,
      ...options,
    })
    return { make, ...(this.#dependencies.choosesAddress && { movable: this.address }) }
  }
}
