/**
 * Runs etcd, Kubernetes' API server and its controller manager, and talks to them.
 * - It works only inside the test's namespaces. Their loopback has no other listener, and the processes end with them.
 * - Each program gets the test's own kubeconfig, and no variable that could name another cluster.
 */

import { spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { eventually } from '../../../support/until.ts'
import { run } from '../site.ts'
import type { ApiObject } from './objects.ts'

const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl']
const CONTROLLERS = ['statefulset', 'deployment', 'replicaset', 'disruption', 'endpointslice', 'pvc-protection']
const ETCD = 'http://127.0.0.1:2379'
export const API_PORT = 6443
const SERVER = `https://127.0.0.1:${API_PORT}`
const START_TIMEOUT_MS = 240_000
/** In memory, so that etcd does not compete with the members for the disk. */
const HOME = '/run/kubernetes'
const KUBECONFIG = join(HOME, 'kubeconfig')
/** The API server makes it at its start. */
export const CERTIFICATE = join(HOME, 'apiserver.crt')

const { XDG_CACHE_HOME, PATH = '' } = process.env
/** Where `.ci/install kubernetes` puts the programs. */
export const cache = join(XDG_CACHE_HOME || join(homedir(), '.cache'), 'vivarium')
export const folders = [join(cache, 'kubernetes/bin'), join(cache, 'etcd/usr/bin'), ...PATH.split(delimiter)]
const env = { HOME, PATH: folders.join(delimiter) }

/** Undefined if all programs are there. */
export function kubernetesMissing(): string | undefined {
  const missing = PROGRAMS.filter(name => !folders.some(folder => existsSync(join(folder, name))))
  if (missing.length === 0) return undefined
  return `Kubernetes is not installed: ${missing.join(', ')} not found; run .ci/install kubernetes`
}

export class ApiError extends Error {
  readonly status: number | undefined

  constructor(status: number | undefined, message: string) {
    super(message)
    this.status = status
  }
}

export class ControlPlane {
  readonly token = randomUUID()

  /** Resolves when the API server is ready. The controllers catch up with what is created meanwhile. */
  async start(): Promise<void> {
    const [key, tokens] = [join(HOME, 'accounts.key'), join(HOME, 'tokens.csv')]
    mkdirSync(HOME, { mode: 0o700 })
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }))
    writeFileSync(tokens, `${this.token},test,test,system:masters\n`)
    writeFileSync(KUBECONFIG, JSON.stringify(this.#kubeconfig()))
    startProgram('etcd', { 'data-dir': join(HOME, 'etcd'), 'listen-client-urls': ETCD, 'advertise-client-urls': ETCD })
    startProgram('kube-apiserver', {
      'etcd-servers': ETCD,
      'watch-cache': 'false', // it needs progress notifications, which Debian's etcd 3.4 lacks
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'cert-dir': HOME,
      'token-auth-file': tokens,
      'authorization-mode': 'RBAC',
      'service-account-issuer': SERVER,
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'service-cluster-ip-range': '10.96.0.0/24',
      'disable-admission-plugins': 'ServiceAccount',
      'enable-priority-and-fairness': 'false',
    })
    await this.#ready()
    startProgram('kube-controller-manager', {
      kubeconfig: KUBECONFIG,
      controllers: CONTROLLERS.join(),
      'leader-elect': 'false',
      'secure-port': '0',
    })
  }

  /** Resolves with the output. Rejects unless the exit code is 0. */
  async kubectl(args: readonly string[]): Promise<string> {
    return (await run('kubectl', [`--kubeconfig=${KUBECONFIG}`, ...args], { env })).stdout
  }

  /** A PATCH is a JSON merge patch. Rejects with an ApiError unless the request succeeds. */
  async send<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse(await text(await this.#request(method, path, body)))
  }

  /** Keeps `objects` equal to the collection, by name, and calls back after each change. It never resolves. */
  async mirror<T extends ApiObject>(path: string, objects: Map<string, T>, changed: () => void): Promise<never> {
    // The server may end a watch at any time.
    for (let version = ''; ;) {
      const input = await this.#request('GET', `${path}?watch=true&resourceVersion=${version}`)
      for await (const line of createInterface({ input })) {
        const { type, object }: { type: string; object: T } = JSON.parse(line)
        if (type === 'ERROR') throw new Error(`the watch of ${path} failed: ${line}`)
        if (type === 'DELETED') objects.delete(object.metadata.name)
        else objects.set(object.metadata.name, object)
        version = object.metadata.resourceVersion
        changed()
      }
    }
  }

  async #ready(): Promise<void> {
    await eventually(async () => text(await this.#request('GET', '/readyz')), START_TIMEOUT_MS, 500)
  }

  async #request(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const content = body === undefined ? '' : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${this.token}`,
      'content-type': type,
      'content-length': Buffer.byteLength(content),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(SERVER + path, { method, headers, ca: readFileSync(CERTIFICATE), agent: false }, resolve)
        .on('error', reject)
        .end(content)
    })
    if (response.statusCode! < 300) return response
    throw new ApiError(response.statusCode, `${method} ${path}: ${await text(response)}`)
  }

  #kubeconfig(): object {
    const name = 'test'
    return {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name, cluster: { server: SERVER, 'certificate-authority': CERTIFICATE } }],
      users: [{ name, user: { token: this.token } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
      'current-context': name,
    }
  }
}

/** If the program ends, so does the test, with the end of the program's log. */
function startProgram(name: string, flags: Readonly<Record<string, string>>): void {
  const logFile = join(HOME, `${name}.log`)
  const log = openSync(logFile, 'w')
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
  spawn(name, args, { env, stdio: ['ignore', log, log] }).once('exit', (code, signal) => {
    throw new Error(`${name} ended with ${code ?? signal}:\n${readFileSync(logFile, 'utf8').slice(-2000)}`)
  })
}
