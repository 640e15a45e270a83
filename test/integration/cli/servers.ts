/** What the tests of the client's commands share: a server, a folder, and commands that end with their test. */
import { builtFile } from '../../support/built.ts'
import { RunningCommand, type Surroundings } from '../../support/command-line.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

export interface Started {
  readonly connectString: string
  stop(): Promise<unknown>
}

export async function startDev(...words: string[]): Promise<Started> {
  const dev = new RunningCommand(['dev', '--port', '0', '--json', ...words])
  return { connectString: JSON.parse(await dev.line(/"server"/)).server, stop: () => dev.end() }
}

/** Adds its hooks to the calling `describe`. */
export class Workplace {
  folder = ''
  #started: Started | undefined
  readonly #endings: (() => Promise<unknown>)[] = []

  constructor(start: () => Promise<Started> = () => startDev('1')) {
    before(async () => {
      this.folder = testFolder()
      this.#started = await start()
    })
    afterEach(async () => {
      for (const end of this.#endings.splice(0).reverse()) await end()
    })
    after(async () => {
      await this.#started?.stop()
    })
  }

  get server(): string {
    return this.#started!.connectString
  }

  atEnd(end: () => Promise<unknown>): void {
    this.#endings.push(end)
  }

  /** @param line its words, or the same with spaces between them */
  readonly start = (line: string | readonly string[], { env, ...others }: Surroundings = {}): RunningCommand => {
    const words = typeof line === 'string' ? line.split(' ') : line
    const command = new RunningCommand(words, { ...others, env: { VIVARIUM_SERVER: this.server, ...env } })
    this.atEnd(() => command.end())
    return command
  }

  readonly run = (...given: Parameters<Workplace['start']>) => this.start(...given).ended

  /** The exit code, then the lines. */
  readonly reported = async (...given: Parameters<Workplace['start']>): Promise<(number | string)[]> => {
    const { code, lines } = await this.run(...given)
    return [code, ...lines]
  }

  /** The built program, as a process. */
  readonly spawn = (...words: string[]): RunningProgram => {
    const args = [builtFile('lib', 'cli', 'main.js'), '--server', this.server, ...words]
    const program = new RunningProgram(process.execPath, args, { cwd: this.folder, input: true })
    this.atEnd(() => program.kill())
    return program
  }
}
