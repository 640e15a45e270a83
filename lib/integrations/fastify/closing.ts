/**
 * Ties the end of a started client to the end of a Fastify application.
 * - `preClose` aborts `zk.signal`, so jobs hand over while the last requests run.
 * - The client works until those requests, the later `onClose` hooks and the work of `untilShutdown` have ended.
 * - Applications in one process share the client. The last one that closes stops it.
 */
import type { FastifyInstance } from 'fastify'
import { ZooKeeperError } from '../../model/errors.ts'
import { SHUTDOWN, type Shutdown, type Work } from '../../platform/shutdown.ts'
import { aborted } from '../../platform/waits.ts'
import type { StartedClient } from '../../start/started-client.ts'

const applications = new WeakMap<Shutdown, Set<FastifyInstance>>()

/**
 * Returns the function that `onClose` calls. It is idempotent.
 *
 * @param timeout the time that the application has to close, in ms. Then the client closes anyway.
 */
export function closeTogether(
  app: FastifyInstance,
  zk: StartedClient,
  stopOnSignal: boolean,
  timeout: number,
): () => Promise<void> {
  const shutdown = Reflect.get(zk, SHUTDOWN) as Shutdown
  const open = applications.getOrInsertComputed(shutdown, () => new Set())
  open.add(app)
  shutdown.adopt()
  // A call of `zk.close()` after the last request may come from a hook, for which the application waits.
  const work: Work = { timeout, awaits: ({ wasStopping }) => wasStopping && !shutdown.http.isBusy }

  const beginClosing = async (): Promise<void> => {
    if (!open.delete(app)) return
    shutdown.enter(work)
    if (open.size === 0) shutdown.begin(new ZooKeeperError('ABORTED', 'the Fastify application is closing'))
  }
  const release = async (): Promise<void> => {
    // Fastify skips `preClose` if the application has failed to load.
    await beginClosing()
    await shutdown.leave(work)
  }
  app.addHook('preClose', beginClosing)
  app.addHook('onClose', release)
  // Node.js closes only the connections that are idle at `close()`. It would wait for the others' keep-alive timeout.
  app.addHook('onResponse', (_request, _reply, done) => {
    if (!open.has(app)) app.server.closeIdleConnections?.()
    done()
  })

  if (stopOnSignal) {
    shutdown.enter(work)
    aborted(zk.signal)
      .then(() => (open.has(app) ? app.close() : undefined))
      .catch(error => app.log.error({ err: error }, 'the application did not close cleanly'))
  }
  return release
}
