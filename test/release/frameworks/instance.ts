/** One instance of an example, through all its restarts. */
import { Agent, request } from 'node:http'
import { expect } from 'chai'
import { RunningProgram } from '../../support/running-program.ts'
import { eventually as repeat } from '../../support/until.ts'

const WAIT_MS = 120_000
const CONNECTIONS = 24
const JSON_BODY = { 'content-type': 'application/json' }
const POLL_MS = 100
const TICK = /tick (\d{4}-[\d-]+T[\d:.]+Z)/

export class Instance {
  readonly origin: string
  readonly #programs: RunningProgram[] = []
  readonly #spawn: () => RunningProgram

  constructor(project: string, command: readonly string[], port: number, env: NodeJS.ProcessEnv) {
    this.origin = `http://127.0.0.1:${port}`
    const options = { cwd: project, env: { ...env, HOST: '127.0.0.1', PORT: `${port}` } }
    this.#spawn = () => new RunningProgram(process.execPath, command, options)
    this.start()
  }

  get program(): RunningProgram {
    return this.#programs.at(-1)!
  }

  get lines(): string[] {
    return this.#programs.flatMap(({ lines }) => lines)
  }

  /** The due times of the runs of the job. */
  get ticks(): number[] {
    return this.lines.flatMap(line => TICK.exec(line)?.[1] ?? []).map(Date.parse)
  }

  start(): void {
    this.#programs.push(this.#spawn())
  }

  async call(path: string, init: RequestInit = {}): Promise<{ readonly status: number; readonly text: string }> {
    const response = await fetch(this.origin + path, { ...init, signal: AbortSignal.timeout(WAIT_MS) })
    return { status: response.status, text: await response.text() }
  }

  ready(): Promise<unknown> {
    return eventually(async () => expect((await this.call('/readyz')).status).to.equal(200))
  }

  /** A write can fail during an election. */
  setFlag(newCheckout: boolean): Promise<unknown> {
    const init = { method: 'PUT', headers: JSON_BODY, body: JSON.stringify({ newCheckout }) }
    return eventually(async () => expect((await this.call('/flags', init)).status).to.be.within(200, 204))
  }

  /**
   * Keeps connections busy as a proxy does, and calls `busy` once each has had an answer.
   * Resolves with the status or the error of every request, except for the refused connections at the end.
   */
  async writeUntilRefused(busy: () => void, resetsNewConnections = false): Promise<unknown[]> {
    const outcomes: unknown[] = []
    let waiting = CONNECTIONS
    const caller = async (): Promise<void> => {
      const options = { method: 'PUT', agent: new Agent({ keepAlive: true }), headers: JSON_BODY }
      for (let count = 0; ; count++) {
        const outcome = await new Promise(resolve => {
          const sent = request(`${this.origin}/flags`, options, answer =>
            answer.resume().on('end', () => resolve(answer.statusCode)),
          )
          const isRefusal = (code: unknown) => resetsNewConnections && code === 'ECONNRESET' && !sent.reusedSocket
          sent.on('error', ({ code }: NodeJS.ErrnoException) => resolve(isRefusal(code) ? 'ECONNREFUSED' : code))
          sent.end('{"newCheckout":true}')
        })
        if (outcome === 'ECONNREFUSED') return
        outcomes.push(outcome)
        if (count === 0 && --waiting === 0) busy()
      }
    }
    await Promise.all(Array.from({ length: CONNECTIONS }, caller))
    return outcomes
  }

  hasFlag(newCheckout: boolean): Promise<unknown> {
    return eventually(async () => expect(JSON.parse((await this.call('/flags')).text)).to.include({ newCheckout }))
  }
}

/** With a deadline for programs that start slowly. */
export const eventually = (check: () => unknown) => repeat(check, WAIT_MS, POLL_MS)

/** An `afterEach` hook. After a failed test it ends the suite, with the last output of the instances. */
export function endAtFailure(instances: () => readonly Instance[]): Mocha.Func {
  return function () {
    if (this.currentTest?.state !== 'failed') return
    const outputs = instances().flatMap(({ origin, lines }) => {
      const withoutRequests = lines.filter(line => !/"reqId"|GET \//.test(line))
      return [`--- ${origin}`, ...withoutRequests.slice(-30)]
    })
    throw new Error(`the instances have printed:\n${outputs.join('\n')}`)
  }
}
