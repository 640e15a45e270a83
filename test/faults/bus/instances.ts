/** Starts instance.mjs, and gives it commands. */
import { join } from 'node:path'
import { root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { until } from '../../support/until.ts'

export interface State {
  readonly messages: number
  readonly gaps: number
  readonly silentLosses: number
  readonly links: number
  readonly holds: boolean
  readonly epoch: number
}

const PROGRAM = join(import.meta.dirname, 'instance.mjs')

export class Instance extends RunningProgram {
  /** @param prefix a command that runs it */
  constructor(env: NodeJS.ProcessEnv, prefix: readonly string[] = []) {
    const [command, ...args] = [...prefix, process.execPath, PROGRAM]
    super(command!, args, { cwd: root, env, input: true, spawnOptions: { detached: false } })
  }

  /** It has no children, so it needs no process group. */
  override async kill(): Promise<void> {
    this.signal('SIGKILL')
    await this.ended
  }

  async ask<R>(...command: readonly unknown[]): Promise<R> {
    const answer = this.line(/^= (.*)/, this.lines.length)
    this.type(JSON.stringify(command))
    return JSON.parse((await answer)[1]!)
  }
}

export const statesOf = (all: readonly Instance[]) => Promise.all(all.map(each => each.ask<State>('state')))

export function allLinked(all: readonly Instance[]): Promise<void> {
  return until('all are linked', async () => (await statesOf(all)).every(({ links }) => links === all.length), 30_000)
}

export function memberVariables(seeds: readonly string[]): NodeJS.ProcessEnv {
  return { VIVARIUM_JOIN: seeds.join(), VIVARIUM_SECRET: 'the secret of this test', VIVARIUM_DATA_DIR: ':memory:' }
}
