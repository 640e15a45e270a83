/**
 * Requests to the API server of Kubernetes, over `node:https`.
 * - In a pod they carry the token of the service account. It is read for each request, because the kubelet renews it.
 * - Elsewhere, and with KUBECONFIG, the official client supplies the address and the credentials.
 */
import { existsSync, readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { Agent, type RequestOptions, request } from 'node:https'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { systemClock } from '../../platform/clock.ts'
import { systemRandom } from '../../platform/random.ts'
import { requireOptional } from '../optional-package.ts'
import { HttpError, Throttle } from '../throttle.ts'

export const ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount'

export interface Access {
  readonly server: string
  readonly namespace: string
  /** The token of the service account. Undefined outside a pod. */
  readonly token?: string
  credentials(): Promise<RequestOptions>
}

/** An object of the API, or the reason of the `Status` with which the server refuses. */
export type Answer<T> = { readonly object: T; readonly refusal?: undefined } | { readonly refusal: string }

interface Call {
  readonly body?: object
  /** @default 'application/json' */
  readonly accept?: string
  readonly expected: readonly string[]
  readonly signal: AbortSignal
}

/** Throws BAD_OPTIONS. */
export function findAccess(env: NodeJS.ProcessEnv, accountFolder: string): Access {
  const { KUBECONFIG, KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env
  if (KUBECONFIG || !host) return fromKubeconfig(KUBECONFIG)
  const tokenFile = join(accountFolder, 'token')
  try {
    const ca = readFileSync(join(accountFolder, 'ca.crt'))
    return {
      server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
      namespace: readFileSync(join(accountFolder, 'namespace'), 'utf8').trim(),
      token: readFileSync(tokenFile, 'utf8').trim(),
      credentials: async () => ({
        ca,
        headers: { authorization: `Bearer ${(await readFile(tokenFile, 'utf8')).trim()}` },
      }),
    }
  } catch (cause) {
    throw unusable(`the pod's service account. Set automountServiceAccountToken: true (${reasonIn(cause)})`, cause)
  }
}

function fromKubeconfig(named: string | undefined): Access {
  // Without a file, the client would guess an address.
  if (!named && !existsSync(join(homedir(), '.kube', 'config'))) throw unusable('a pod, or KUBECONFIG')
  const { KubeConfig } = requireOptional('@kubernetes/client-node', 'a store at kubernetes:// with a kubeconfig')
  const config = new KubeConfig()
  try {
    config.loadFromDefault()
  } catch (cause) {
    // The message of a parser quotes the file, which has credentials.
    throw unusable(`a kubeconfig that can be read (${(cause as NodeJS.ErrnoException).code ?? 'it is malformed'})`)
  }
  const server = config.getCurrentCluster()?.server
  if (server === undefined) throw unusable('a kubeconfig with a current context')
  return {
    server: server.replace(/\/$/, ''),
    namespace: config.getContextObject(config.getCurrentContext())?.namespace ?? 'default',
    async credentials() {
      const options: RequestOptions = {}
      await config.applyToHTTPSOptions(options)
      return options
    },
  }
}

function unusable(needed: string, cause?: unknown): ZooKeeperError {
  return new ZooKeeperError('BAD_OPTIONS', `a store at kubernetes:// needs ${needed}`, { cause })
}

export class ApiServer {
  readonly #access: Access
  /** An idle connection ends before a load balancer would drop it without a word. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 30_000 })
  readonly #throttle: Throttle

  constructor(access: Access, clock = systemClock()) {
    // Only 429 says that a request has had no effect.
    this.#throttle = new Throttle(clock, systemRandom(), [429])
    this.#access = access
  }

  /**
   * Rejects with the server's message, unless it refuses the named object for one of the `expected` reasons.
   * @param path below the namespace, such as `pods/shop-0`
   */
  send<T>(method: string, path: string, call: Call): Promise<Answer<T>> {
    return this.#throttle.send(() => this.#sendOnce<T>(method, path, call), call.signal)
  }

  async #sendOnce<T>(
    method: string,
    path: string,
    { body, accept = 'application/json', expected, signal }: Call,
  ): Promise<Answer<T>> {
    const { server, namespace } = this.#access
    const { headers, ...credentials } = await this.#access.credentials()
    const options = { agent: this.#agent, ...credentials, method, signal }
    const json = { accept, 'content-type': 'application/json', 'user-agent': 'vivarium' }
    const url = `${server}/api/v1/namespaces/${namespace}/${path}`
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // An import of node:http also loads its WebSocket client, which takes megabytes.
      const send = url.startsWith('http:') ? process.getBuiltinModule('node:http').request : request
      send(url, { ...options, headers: { ...headers, ...json } }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body))
    })
    const content = await text(response)
    const status = response.statusCode!
    if (status < 300) return { object: JSON.parse(content) }
    const { reason = '', message = content.slice(0, 200), details } = statusIn(content)
    // A proxy, or a missing namespace, also gives 404.
    if (expected.includes(reason) && details?.kind === path.split('/')[0]) return { refusal: reason }
    throw new HttpError(`the API server answers ${status}: ${message}`, status, response.headers, {
      isOfRead: method === 'GET',
    })
  }

  get wasUnavailable(): boolean {
    return this.#throttle.wasUnavailable
  }

  close(): void {
    this.#agent.destroy()
  }
}

function statusIn(content: string): { reason?: string; message?: string; details?: { kind?: string } } {
  try {
    return JSON.parse(content) ?? {}
  } catch {
    return {}
  }
}
