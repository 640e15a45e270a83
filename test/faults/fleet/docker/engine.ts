/** A real Docker Engine (engine.sh), the Compose project of examples/deploy in it, and what a trial can do to both. */
import { ok } from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, openSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { delimiter, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { eventually } from '../../../support/until.ts'
import { insideNamespaces } from '../../network/namespaces.ts'
import { LIMIT_MS, type Pod } from '../kubelets/cluster.ts'
import { cache } from '../kubernetes/control-plane.ts'
import { run } from '../site.ts'

/** Where the containers reach the test. */
export const REPORT_TO = '10.77.0.254'
/** Where `.ci/install docker` puts the programs. */
const [TOOLS, COMPOSE] = [join(cache, 'docker'), join(cache, 'compose/bin/docker-compose')]
const SCRIPT = join(import.meta.dirname, 'engine.sh')

interface Listed {
  readonly Id: string
  readonly Status: string
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> }
}

/** Undefined if the engine can run here. */
export function dockerMissing(): string | undefined {
  if (process.getuid?.() !== 0) return 'Docker needs root'
  if (!existsSync(join(TOOLS, 'usr/sbin/dockerd'))) return 'Docker is not installed; run .ci/install docker'
  return existsSync(COMPOSE) ? undefined : 'Docker Compose is not installed; run .ci/install docker'
}

export class Engine {
  /** The running containers as of the last `look`, by the names of their hosts. */
  pods: readonly Pod[] = []
  /** The folder of compose.yaml. */
  readonly project: string
  readonly #home: string
  readonly #env: NodeJS.ProcessEnv
  #daemon: ChildProcess | undefined

  /** @param home has the folders `app` and `deploy`, and gets all files of the engine */
  constructor(home: string) {
    ok(insideNamespaces(), 'the engine runs only in namespaces of its own')
    const { PATH: inherited } = process.env
    const PATH = [join(home, 'bin'), join(TOOLS, 'usr/bin'), join(TOOLS, 'usr/sbin'), inherited].join(delimiter)
    const ofDocker = { DOCKER_HOST: `unix://${home}/docker.sock`, DOCKER_CONFIG: join(home, 'config') }
    // No variable of the caller can name another engine or a proxy. Debian's engine has no buildx.
    const ofBuild = { BASE: 'base', DOCKER_BUILDKIT: '0' }
    this.#env = { PATH, HOME: home, TOOLS, COMPOSE, REPORT_TO, VIVARIUM_TEST_NAMESPACES: '1', ...ofDocker, ...ofBuild }
    this.#home = home
    this.project = join(home, 'deploy')
  }

  async start(): Promise<void> {
    const options = { cwd: this.#home, env: this.#env }
    await run(SCRIPT, ['confine'], options)
    await this.#boot()
    await run(SCRIPT, ['base', process.execPath], options)
  }

  /** Runs commands in the project's folder. Resolves with their output, and rejects if a command fails. */
  async shell(commands: string): Promise<string> {
    const options = { cwd: this.project, env: this.#env, timeout: LIMIT_MS }
    const { stdout } = await run('/bin/sh', ['-ec', commands], options).catch(error => {
      throw new Error(`${error.message}\n${error.stdout}`)
    })
    return stdout
  }

  async look(): Promise<readonly Pod[]> {
    const request = get({ socketPath: join(this.#home, 'docker.sock'), path: '/containers/json' })
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    this.pods = ((await json(response)) as Listed[]).map(({ Id, Status, NetworkSettings }) => ({
      name: Id.slice(0, 12),
      node: undefined,
      address: Object.values(NetworkSettings.Networks)[0]?.IPAddress || undefined,
      isReady: Status.includes('(healthy)'),
    }))
    return this.pods
  }

  /** `docker kill` would keep Docker from restarting them, and `docker pause` needs a cgroup. */
  async signal(pods: readonly Pod[], signal: NodeJS.Signals): Promise<void> {
    const ids = await this.shell(`docker inspect -f '{{.State.Pid}}' ${namesOf(pods)}`)
    for (const id of ids.trim().split('\n').map(Number)) {
      ok(id > 0, 'the container does not run')
      process.kill(id, signal)
    }
  }

  /** Stops the engine with its containers, and starts it again as systemd would. */
  async restart(): Promise<void> {
    this.#daemon!.kill('SIGTERM')
    await once(this.#daemon!, 'exit')
    await this.#boot()
  }

  async #boot(): Promise<void> {
    const log = openSync(join(this.#home, 'engine.log'), 'a')
    this.#daemon = spawn(SCRIPT, ['run'], { cwd: this.#home, env: this.#env, stdio: ['ignore', log, log] })
    await eventually(() => this.look(), LIMIT_MS, 500)
  }
}

export function namesOf(pods: readonly Pod[]): string {
  return pods.map(({ name }) => name).join(' ')
}
