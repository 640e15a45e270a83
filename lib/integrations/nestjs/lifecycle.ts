/**
 * The steps of one application, from its boot to its end.
 * - The jobs start after every `onApplicationBootstrap`, and end before every `onModuleDestroy`.
 * - `zk.signal` aborts with the jobs, so that streams end before the HTTP server drains.
 * - Recipes that requests may need stop after the HTTP server, and before every `onApplicationShutdown`.
 * - The client closes after every `onApplicationShutdown`, and so after the HTTP server.
 * - Applications in one process share the client, as during a hot reload. The last one stops it.
 */
import type { OnApplicationShutdown, OnModuleDestroy } from '@nestjs/common'
import { ZooKeeperError } from '../../model/errors.ts'
import { guardLogger } from '../../platform/logger.ts'
import { exitSoon, SHUTDOWN, type Shutdown } from '../../platform/shutdown.ts'
import type { StartedClient } from '../../start/started-client.ts'
import type { FoundJob } from './find-jobs.ts'
import { JobRunner } from './job-runner.ts'
import type { ResolvedModuleOptions } from './module-options.ts'

export type StopHooks = OnModuleDestroy & OnApplicationShutdown

/** The applications of a client: those that have not begun to stop, and those that have not ended. */
const applications = new WeakMap<Shutdown, { readonly running: Set<Lifecycle>; readonly open: Set<Lifecycle> }>()

export class Lifecycle {
  readonly #zk: StartedClient
  readonly #options: ResolvedModuleOptions
  readonly #runner: JobRunner
  /** Undefined if a test has replaced the client by `overrideProvider`. The test then closes it. */
  readonly #shutdown: Shutdown | undefined
  readonly #shared = { running: new Set<Lifecycle>(), open: new Set<Lifecycle>() }
  readonly #hooksLeft = new Set<StopHooks>()
  #stopping: Promise<unknown> | undefined

  constructor(zk: StartedClient, options: ResolvedModuleOptions) {
    this.#zk = zk
    this.#options = options
    this.#runner = new JobRunner(
      zk,
      guardLogger(options.start.logger, {}, () => undefined),
    )
    this.#shutdown = Reflect.get(zk, SHUTDOWN)
    if (this.#shutdown === undefined) return
    this.#shutdown.adopt()
    this.#shared = applications.getOrInsert(this.#shutdown, this.#shared)
    this.#shared.running.add(this)
    this.#shared.open.add(this)
  }

  async prepare(findJobs: () => readonly FoundJob[]): Promise<void> {
    try {
      await this.#runner.prepare(findJobs())
    } catch (error) {
      // Nest 11 calls no shutdown hook after a failed boot, and the peer would keep the process alive.
      await this.#stop()
      await this.#close(undefined)
      throw error
    }
  }

  start(): void {
    if (!this.#options.jobs) return
    if (this.#shutdown === undefined) this.#runner.start()
    else this.#shutdown.calls.withTimeout(this.#options.jobStopTimeoutMs, () => this.#runner.start())
  }

  /**
   * For the module that starts first, and again for the one that starts last. Nest 11 stops the modules in reverse, and
   * Nest 10 in the order of their start. So the earlier hook stops the jobs, and the later one closes the client.
   */
  stopHooks(): StopHooks {
    const hooks: StopHooks = {
      onModuleDestroy: () => this.#stop(),
      onApplicationShutdown: async signal => {
        if (this.#shared.open.size === 1 && this.#shared.running.size === 0) await this.#shutdown?.finishWork()
        if (this.#hooksLeft.delete(hooks) && this.#hooksLeft.size === 0) await this.#close(signal)
      },
    }
    this.#hooksLeft.add(hooks)
    return hooks
  }

  #stop(): Promise<unknown> {
    const { running } = this.#shared
    const isLast = running.delete(this) && running.size === 0
    this.#stopping ??= Promise.all([
      this.#runner.stop(this.#options.jobStopTimeoutMs),
      isLast && this.#shutdown?.hold(new ZooKeeperError('ABORTED', 'the Nest application is closing')),
    ]).then(async () => {
      // Without a server the recipes stop here, while the application's providers still work.
      if (isLast && this.#shutdown?.http.servers.length === 0) await this.#shutdown.finishWork()
    })
    return this.#stopping
  }

  async #close(signal: string | undefined): Promise<void> {
    const { open } = this.#shared
    if (!open.delete(this) || open.size > 0) return
    if (!this.#shutdown?.leavesAt(signal)) return this.#zk.close()
    await this.#zk.leave()
    // Nest raises the signal again. A supervisor would take that end for a failure, and restart the member.
    process.once(signal!, () => exitSoon(false))
  }
}
