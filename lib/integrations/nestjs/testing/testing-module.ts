/** Replaces `start()` with a client of a virtual ensemble. All else in `VivariumModule` is as in production. */
import { type DynamicModule, type FactoryProvider, Module } from '@nestjs/common'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { anyValue, type Checks, checkOptions, methods } from '../../../platform/option-checks.ts'
import { SHUTDOWN, Shutdown } from '../../../platform/shutdown.ts'
import { checkStartOptions, clientOptionsOf, type StartOptions } from '../../../start/start-options.ts'
import type { StartedClient } from '../../../start/started-client.ts'
import { Ensemble, openEnsemble } from '../../../testing/open-ensemble.ts'
import { CoreModule, START } from '../core-module.ts'

/** The options of `VivariumTestingModule.forRoot`. */
export interface VivariumTestingOptions {
  /** From `openEnsemble`. The test closes it. @default an ensemble of one peer, which closes with the application */
  readonly ensemble?: Ensemble | undefined
  /** The id of the peer that this application is on. @default 1 */
  readonly member?: number | undefined
}

const checks: Checks<VivariumTestingOptions> = { ensemble: methods('client'), member: anyValue }

/**
 * Puts an application on a virtual ensemble, whatever the environment says. It opens no port and no file, and time
 * passes only while the test waits for the ensemble. It works beside `VivariumModule.forRoot`, and without it.
 *
 * @example
 * const module = await Test.createTestingModule({ imports: [VivariumTestingModule.forRoot(), AppModule] }).compile()
 * await module.init()
 * await module.get(Ensemble).advance(60_000)
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class VivariumTestingModule {
  /**
   * The boot fails with BAD_ARGUMENTS if the member does not run.
   *
   * @example VivariumTestingModule.forRoot({ ensemble, member: 2 })
   * @throws BAD_OPTIONS
   */
  static forRoot(options: VivariumTestingOptions = {}): DynamicModule {
    checkOptions('VivariumTestingModule', options, checks)
    const { ensemble: given, member = 1 } = options
    const providers: FactoryProvider[] = [
      { provide: Ensemble, useFactory: () => given ?? openEnsemble(1) },
      {
        provide: START,
        inject: [Ensemble],
        useFactory: (ensemble: Ensemble) => (start: StartOptions) =>
          startOn(ensemble, member, start, given === undefined),
      },
    ]
    return { module: VivariumTestingModule, global: true, imports: [CoreModule], providers, exports: [Ensemble, START] }
  }
}
Module({})(VivariumTestingModule)

/** The client waits unless told otherwise, so that the application sees what the test has written before. */
async function startOn(
  ensemble: Ensemble,
  member: number,
  options: StartOptions,
  closesEnsemble: boolean,
): Promise<StartedClient> {
  checkStartOptions(options)
  const client = await ensemble.client(member, { ...clientOptionsOf(options, undefined), wait: options.wait ?? true })
  const peer = ensemble.peers.get(member)!
  const shutdown = new Shutdown(() => client.close())
  internalsOf(client).stop.follow(shutdown)
  const close = async (): Promise<void> => {
    shutdown.begin(new ZooKeeperError('ABORTED', 'the client is closed'))
    await client.close().finally(() => shutdown.end())
    if (closesEnsemble) await ensemble.close()
  }
  const own = {
    peer,
    signal: shutdown.signal,
    health: () => peer.health(),
    metrics: peer.metrics.bind(peer),
    close,
    leave: close,
    [SHUTDOWN]: shutdown,
  }
  return Object.defineProperties(client.chroot('/'), Object.getOwnPropertyDescriptors(own)) as StartedClient
}
