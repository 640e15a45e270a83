/** Runs a command of `vivarium` in the process of the test, with streams and signals of its own. */
import { EventEmitter, once } from 'node:events'
import { Readable, Writable } from 'node:stream'
import { commandTable } from '../../lib/cli/command-table.ts'
import { run } from '../../lib/cli/run.ts'
import { Stop } from '../../lib/cli/stop-signal.ts'

const { PATH } = process.env

export interface Surroundings {
  readonly stdin?: string | Uint8Array | Readable
  readonly env?: NodeJS.ProcessEnv
  readonly isTTY?: boolean
  readonly defaultServer?: string
}

export interface Ended {
  readonly code: number
  readonly bytes: Buffer
  readonly stdout: string
  readonly stderr: string
  /** The lines of both streams, in the order in which they were written. */
  readonly lines: readonly string[]
}

/** @example const { code, stdout } = await vivarium(['get', '/a', '--server', server]) */
export function vivarium(words: readonly string[], surroundings: Surroundings = {}): Promise<Ended> {
  return new RunningCommand(words, surroundings).ended
}

/** Runs `fsck` or `recover`, and removes the listeners by which these end the whole process at a signal. */
export async function offline(words: readonly string[]): Promise<Ended> {
  const before = (['SIGINT', 'SIGTERM', 'SIGHUP'] as const).map(signal => [signal, process.listeners(signal)] as const)
  const ended = await vivarium(words)
  for (const [signal, known] of before)
    for (const listener of process.listeners(signal)) if (!known.includes(listener)) process.off(signal, listener)
  return ended
}

/** Makes a data directory the first member of a new ensemble. Rejects if the command fails. */
export async function recover(dataDir: string, lastZxid: string, ensemble: string): Promise<void> {
  const flags = ['--accept-loss-after', lastZxid, '--ensemble', ensemble, '--yes']
  const { code, stderr } = await offline(['recover', dataDir, ...flags])
  if (code !== 0) throw new Error(`recover ended with ${code}: ${stderr}`)
}

export class RunningCommand {
  readonly stop = new Stop()
  readonly ended: Promise<Ended>
  readonly #events = new EventEmitter()
  #text = ''

  constructor(words: readonly string[], { stdin = '', env, isTTY = false, defaultServer }: Surroundings = {}) {
    const [out, err]: [Buffer[], Buffer[]] = [[], []]
    this.ended = run(words, commandTable, {
      stdin: stdin instanceof Readable ? stdin : Readable.from([Buffer.from(stdin)]),
      stdout: Object.assign(this.#collector(out), { isTTY }),
      stderr: this.#collector(err),
      // The default server may be the developer's own. A test that names none is refused.
      env: { PATH, VIVARIUM_SERVER: 'the test names no server', ...env },
      defaultServer,
      listen: () => this.stop,
    }).then(code => {
      const bytes = Buffer.concat(out)
      return { code, bytes, stdout: `${bytes}`, stderr: `${Buffer.concat(err)}`, lines: this.#lines }
    })
  }

  /** Waits for a line on either stream. Rejects if the command ends without it. */
  async line(pattern: RegExp): Promise<string> {
    for (let hasEnded = false; ;) {
      const found = this.#lines.find(line => pattern.test(line))
      if (found !== undefined) return found
      if (hasEnded) throw new Error(`the command ended without ${pattern}:\n${this.#text}`)
      hasEnded = 'code' in (await Promise.race([once(this.#events, 'written'), this.ended]))
    }
  }

  /** Ends it as SIGTERM does. */
  end(): Promise<Ended> {
    this.stop.deliver('SIGTERM')
    return this.ended
  }

  get #lines(): string[] {
    return this.#text === '' ? [] : this.#text.replace(/\n$/, '').split('\n')
  }

  #collector(chunks: Buffer[]): Writable {
    return new Writable({
      write: (chunk: Buffer, _, done) => {
        chunks.push(chunk)
        this.#text += chunk
        this.#events.emit('written')
        done()
      },
    })
  }
}
