/**
 * Server-sent events. A stream reads each of its views once a second, and sends those that have changed.
 *
 * - It sets no watches, so a busy tree costs no more than a quiet one.
 * - A view that waits for the ensemble does not hold up the others.
 * - Nothing is queued for a slow reader. It gets the newest state once its socket has drained.
 */
import type { ServerResponse } from 'node:http'
import { PAGE_REFRESH_MS } from '../../model/timing.ts'
import type { Clock } from '../../platform/clock.ts'
import { failureOf, headersFor, Refusal } from './http-answers.ts'

const STREAMS_MAX = 32
/** A comment at this interval keeps proxies from closing the stream, and shows the page that the server is up. */
const HEARTBEAT_TICKS = 3

/** The function that reads each view, by event name. */
export type Readers = ReadonlyMap<string, () => Promise<unknown>>

export class LiveStreams {
  readonly #clock: Pick<Clock, 'schedule'>
  readonly #streams = new Set<Stream>()
  #cancel: (() => void) | undefined
  #ticks = 0
  #closed = false

  constructor(clock: Pick<Clock, 'schedule'>) {
    this.#clock = clock
  }

  open(response: ServerResponse, readers: Readers): void {
    if (this.#streams.size >= STREAMS_MAX)
      throw new Refusal(503, 'OVERLOADED', `${STREAMS_MAX} pages are open already. Close one of them.`)
    if (response.destroyed) return
    response.writeHead(200, { ...headersFor('text/event-stream'), 'x-accel-buffering': 'no', connection: 'close' })
    const stream = new Stream(response, readers)
    if (this.#closed) return void stream.refresh().then(() => response.end())
    this.#streams.add(stream)
    response.once('close', () => this.#remove(stream))
    this.#cancel ??= this.#clock.schedule(PAGE_REFRESH_MS, () => this.#tick())
    void stream.refresh()
  }

  refresh(): void {
    for (const stream of this.#streams) void stream.refresh()
  }

  close(): void {
    this.#closed = true
    for (const stream of this.#streams) {
      this.#remove(stream)
      stream.end()
    }
  }

  #tick(): void {
    this.#cancel = this.#clock.schedule(PAGE_REFRESH_MS, () => this.#tick())
    if (++this.#ticks % HEARTBEAT_TICKS === 0) for (const stream of this.#streams) stream.write(':\n\n')
    this.refresh()
  }

  #remove(stream: Stream): void {
    this.#streams.delete(stream)
    if (this.#streams.size > 0) return
    this.#cancel?.()
    this.#cancel = undefined
  }
}

class Stream {
  readonly #response: ServerResponse
  readonly #readers: Readers
  readonly #sent = new Map<string, string>()
  readonly #reading = new Set<string>()

  constructor(response: ServerResponse, readers: Readers) {
    this.#response = response
    this.#readers = readers
  }

  /** Never rejects. */
  async refresh(): Promise<void> {
    const due = [...this.#readers].filter(([name]) => !this.#reading.has(name))
    if (!this.#response.writableNeedDrain) await Promise.all(due.map(([name, read]) => this.#send(name, read)))
  }

  /** Returns false if the reader has disconnected, or its buffer is full. */
  write(text: string): boolean {
    const { writableEnded, writableNeedDrain, destroyed } = this.#response
    if (writableEnded || writableNeedDrain || destroyed) return false
    this.#response.write(text)
    return true
  }

  end(): void {
    if (this.#response.writableNeedDrain) this.#response.destroy()
    else this.#response.end()
  }

  async #send(name: string, read: () => Promise<unknown>): Promise<void> {
    this.#reading.add(name)
    // JSON has no line breaks, so no content can end an event.
    const data = JSON.stringify(await read().catch(error => ({ failure: failureOf(error) })))
    this.#reading.delete(name)
    if (data !== this.#sent.get(name) && this.write(`event: ${name}\ndata: ${data}\n\n`)) this.#sent.set(name, data)
  }
}
