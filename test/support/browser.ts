/** A page in headless Chromium, driven by the DevTools protocol over two pipes. It needs no package and no port. */

import { type ChildProcess, spawn } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { rm } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { Page } from './browser-page.ts'
import { temporaryFolder } from './temporary-folders.ts'

const names = ['chromium', 'chromium-browser', 'google-chrome', 'chrome']

/** The path of the installed browser. Undefined if there is none. */
export function installedBrowser(): string | undefined {
  const { PATH = '' } = process.env
  const folders = PATH.split(delimiter)
  return names
    .flatMap(name => folders.map(folder => join(folder, name)))
    .find(file => {
      try {
        accessSync(file, constants.X_OK)
        return true
      } catch {
        return false
      }
    })
}

interface Answer {
  readonly id?: number
  readonly result?: Record<string, unknown>
  readonly error?: { readonly message: string }
  /** Set for an event. */
  readonly method?: string
  readonly params?: Record<string, unknown>
  readonly sessionId?: string
}

export class Browser {
  readonly #child: ChildProcess
  readonly #profile: string
  readonly #waiting = new Map<number, { resolve(result: Record<string, unknown>): void; reject(error: Error): void }>()
  readonly #pages = new Map<string, Page>()
  #calls = 0

  constructor(file: string) {
    this.#profile = temporaryFolder()
    const options = ['headless', 'no-sandbox', 'disable-gpu', 'no-first-run', 'disable-background-networking']
    const others = [
      'disable-component-update',
      'disable-sync',
      `user-data-dir=${this.#profile}`,
      'remote-debugging-pipe',
    ]
    this.#child = spawn(
      file,
      [...options, ...others].map(name => `--${name}`),
      {
        stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
      },
    )
    const end = (why: string) => (): void => {
      for (const { reject } of this.#waiting.values()) reject(new Error(`the browser ${why}`))
      this.#waiting.clear()
    }
    this.#child.once('error', end('does not start'))
    this.#child.once('close', end('has ended'))
    // The pipes of a browser that is killed may be reset. Its calls reject at `close`.
    for (const pipe of this.#child.stdio) pipe?.on('error', () => undefined)
    let rest = ''
    const answers = this.#child.stdio[4] as Readable
    answers.setEncoding('utf8').on('data', (text: string) => {
      const messages = (rest + text).split('\0')
      rest = messages.pop()!
      for (const message of messages) this.#answered(JSON.parse(message) as Answer)
    })
  }

  async open(url: string): Promise<Page> {
    const { targetId } = await this.call('Target.createTarget', { url: 'about:blank' })
    const { sessionId } = await this.call('Target.attachToTarget', { targetId, flatten: true })
    const page = new Page((method, params = {}) => this.call(method, params, String(sessionId)))
    this.#pages.set(String(sessionId), page)
    await page.begin(url)
    return page
  }

  call(method: string, params: object, sessionId?: string): Promise<Record<string, unknown>> {
    const id = ++this.#calls
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      const commands = this.#child.stdio[3] as Writable
      commands.write(`${JSON.stringify({ id, method, params, sessionId })}\0`)
    })
  }

  async close(): Promise<void> {
    const isOver = new Promise(resolve => this.#child.once('close', resolve))
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      this.#child.kill('SIGKILL')
      await isOver
    }
    // Its helper processes may still write for a moment.
    await rm(this.#profile, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
  }

  #answered({ id, result, error, method, params = {}, sessionId = '' }: Answer): void {
    if (method !== undefined) return this.#pages.get(sessionId)?.heard(method, params)
    const call = id === undefined ? undefined : this.#waiting.get(id)
    if (call === undefined) return
    this.#waiting.delete(id!)
    if (error === undefined) call.resolve(result ?? {})
    else call.reject(new Error(error.message))
  }
}
