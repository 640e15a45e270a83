/** One process with the HTTP interface of examples/deploy/http-api.ts. Its output goes to a file, with times. */
import { appendFileSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { json } from 'node:stream/consumers'
import type { Peer, StatusReport } from '../../../lib/index.ts'
import { type Health, isOfEnsemble } from '../../../lib/model/health-causes.ts'
import { MemberProcess } from '../harness/member-process.ts'
import { hasUsers, localized, type Machine } from './site.ts'

export const HTTP_PORT = 8080

export interface Launch {
  readonly name: string
  readonly machine: Machine
  readonly command: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly user?: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] }
  readonly httpPort?: number
  readonly ipc?: boolean
}

/** The orders of member.mjs. The examples take none. */
type Orders = { reconfigure(change: Parameters<Peer['reconfigure']>[0]): string | undefined }

export class Instance extends MemberProcess<Orders> {
  readonly launch: Launch
  /** Whether the load is sent here. */
  inService = false
  /** Whether the test is stopping it, or it has ended. */
  ending = false

  constructor(launch: Launch, logFile: string) {
    const { name, machine, ipc = false } = launch
    const { program, args, env } = processOf(launch)
    const log = (line: string) => logLine(logFile, `${name}: ${line}`)
    super(name, [program, ...args], { cwd: '/', env, ipc, onLine: log })
    this.launch = launch
    log(`started at ${machine.address}`)
    void this.ended.then(({ code, signal }) => {
      this.inService = false
      log(`ended with ${code ?? signal}`)
    })
  }

  /** Rejects unless the answer is 200. */
  async ask(method: string, path: string, timeoutMs = 20_000, port = this.launch.httpPort ?? HTTP_PORT) {
    const options = { host: this.launch.machine.address, port, method, path, signal: AbortSignal.timeout(timeoutMs) }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // After a pause of either process, the server may close an idle connection just as it is used again.
      const send = () => {
        const sent = request(options, resolve).end()
        sent.on('error', (error: NodeJS.ErrnoException) =>
          sent.reusedSocket && error.code === 'ECONNRESET' ? send() : reject(error),
        )
      }
      send()
    })
    const body = await json(response)
    if (response.statusCode !== 200) throw new Error(`${this.name}: ${JSON.stringify(body)}`)
    return body
  }

  /** Rejects with the reasons if the instance is not ready, or stays ready without a quorum. Zxids arrive as text. */
  async status(): Promise<StatusReport> {
    const { causes, reasons } = (await this.ask('GET', '/readyz')) as Health
    if (causes.some(isOfEnsemble)) throw new Error(`${this.name}: ${reasons.join('; ')}`)
    return (await this.ask('GET', '/status')) as StatusReport
  }

  override signal(signal: NodeJS.Signals): void {
    this.inService = false
    this.ending = true
    super.signal(signal)
  }
}

/** What runs the command on its machine, as its user. */
export function processOf({ machine, command, user, env = {} }: Launch) {
  const { PATH } = process.env
  const asUser =
    user && hasUsers
      ? ['setpriv', `--reuid=${user.uid}`, `--regid=${user.gid}`, `--groups=${[user.gid, ...user.groups]}`]
      : []
  const [program, ...args] = [...machine.prefix, ...asUser, ...command]
  const own = Object.entries(env).map(([key, value]) => [key, localized(value, machine)] as const)
  return { program: program!, args, env: { PATH, ...machine.env, ...Object.fromEntries(own) } }
}

export function logLine(file: string, line: string): void {
  appendFileSync(file, `${(performance.now() / 1000).toFixed(3)} ${line}\n`)
}
