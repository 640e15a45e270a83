/** The HTTP server of `vivarium admin`. It starts even while the ensemble is down, so the page can show why. */

import { once } from 'node:events'
import { createServer } from 'node:http'
import { isIPv6 } from 'node:net'
import { checkAdminOptions, randomToken } from '../../../monitoring/admin/admin-handler.ts'
import { AdminService } from '../../../monitoring/admin/admin-service.ts'
import { isLoopback } from '../../../monitoring/admin/guard.ts'
import { RemoteMembers } from '../../../monitoring/admin/remote-members.ts'
import { systemClock } from '../../../platform/clock.ts'
import { Listener } from '../../../platform/transport/listener.ts'
import { type Call, refuse } from '../../command.ts'
import { secretIn } from '../../input.ts'
import { userAuthor } from '../../user.ts'

const CONNECTIONS_MAX = 256
const REQUEST_TIMEOUT_MS = 30_000

interface AdminServing extends Pick<Call, 'connection' | 'env' | 'signal'> {
  readonly port: number
  readonly host: string
  readonly insecure: boolean
  readonly hosts: readonly string[]
  readonly tokenFile: string | undefined
}

/** Calls `ready` with the link to the page. Resolves when the signal aborts. */
export async function serveAdmin(serving: AdminServing, ready: (url: string) => void): Promise<void> {
  const { connection, port, host, insecure, tokenFile, env, signal } = serving
  const { server, options } = await connection()
  if (!isLoopback(host) && !insecure)
    refuse(`--host ${host} sends the token and the data unencrypted. Use an SSH tunnel, or add --insecure`)
  const name = ['0.0.0.0', '::'].includes(host) ? 'localhost' : isIPv6(host) ? `[${host}]` : host
  const { VIVARIUM_ADMIN_TOKEN } = env
  const given = (tokenFile === undefined ? VIVARIUM_ADMIN_TOKEN || undefined : secretIn(tokenFile))?.trim()
  const token = given ?? randomToken()
  const guard = { token, readOnly: options.readOnly, allowRemote: insecure, hosts: [name, ...serving.hosts] }
  checkAdminOptions(guard)

  const clock = systemClock()
  const service = new AdminService(
    new RemoteMembers(server, options, clock),
    { ...guard, user: () => userAuthor(process.env) },
    clock,
  )
  const limits = { headersTimeout: REQUEST_TIMEOUT_MS, requestTimeout: REQUEST_TIMEOUT_MS }
  const http = createServer(limits, (request, response) => void service.handle(request, response))
  http.maxConnections = CONNECTIONS_MAX
  const listener = new Listener(http)
  try {
    await listener.listen('the admin page', [{ host, port }])
    ready(`http://${name}:${listener.address!.port}/${given === undefined ? `#token=${token}` : ''}`)
    if (!signal.aborted) await once(signal, 'abort')
  } finally {
    const closed = listener.close()
    await service.close()
    http.closeAllConnections()
    await closed
  }
}
