/** One tab of browser.ts, used as a person uses it: by the words on it, the mouse and the keyboard. */

const WAIT_MS = 20_000
const keyCodes = new Map([
  ['Tab', 9],
  ['Enter', 13],
  ['Escape', 27],
  ['End', 35],
  ['Home', 36],
  ['ArrowLeft', 37],
  ['ArrowRight', 39],
  ['ArrowDown', 40],
])

type Call = (method: string, params?: object) => Promise<Record<string, unknown>>

export class Page {
  /** The URL of each request so far. */
  readonly requests: string[] = []
  /** Uncaught errors, violations of the content security policy, and dialogs such as `alert`. */
  readonly mishaps: string[] = []
  readonly #call: Call

  constructor(call: Call) {
    this.#call = call
  }

  async begin(url: string): Promise<void> {
    await Promise.all(['Network', 'Runtime', 'Log', 'Page'].map(domain => this.#call(`${domain}.enable`)))
    await this.#call('Page.navigate', { url })
  }

  /** An event of the DevTools protocol. */
  heard(method: string, params: { request?: { url?: string }; entry?: { source?: string } }): void {
    const isDialog = method === 'Page.javascriptDialogOpening'
    if (method === 'Network.requestWillBeSent') this.requests.push(`${params.request?.url}`)
    if (isDialog || method === 'Runtime.exceptionThrown' || params.entry?.source === 'security')
      this.mishaps.push(JSON.stringify(params))
    if (isDialog) void this.#call('Page.handleJavaScriptDialog', { accept: true })
  }

  /** Resolves with the result of an expression in the page, awaited. */
  async evaluate(expression: string): Promise<unknown> {
    const params = { expression, awaitPromise: true, returnByValue: true }
    const { result, exceptionDetails } = await this.#call('Runtime.evaluate', params)
    if (exceptionDetails !== undefined) throw new Error(JSON.stringify(exceptionDetails))
    return (result as { readonly value?: unknown }).value
  }

  /** Resolves with the value of an expression as soon as it is truthy. Rejects with the page's text. */
  until(expression: string): Promise<unknown> {
    return this.evaluate(`new Promise((resolve, reject) => {
      const deadline = performance.now() + ${WAIT_MS}
      const look = () => {
        const value = ${expression}
        if (value) resolve(value)
        else if (performance.now() < deadline) setTimeout(look, 20)
        else reject(${JSON.stringify(`never: ${expression}\n`)} + document.body?.innerText.slice(0, 3000))
      }
      look()
    })`)
  }

  /** Resolves when the page shows the text. */
  async shows(text: string): Promise<void> {
    await this.until(`document.body?.innerText.includes(${JSON.stringify(text)})`)
  }

  /** Clicks the link or button with exactly this text, when it is there. */
  async click(text: string): Promise<void> {
    await this.until(`(element => element && (element.focus(), element.click(), true))(
      [...document.querySelectorAll('a, button:enabled')]
        .find(element => element.textContent === ${JSON.stringify(text)} && element.checkVisibility()))`)
  }

  /** Clicks with the mouse, at a point of the window. */
  async clickAt({ x, y }: { readonly x: number; readonly y: number }, clickCount = 1): Promise<void> {
    for (const type of ['mousePressed', 'mouseReleased'])
      await this.#call('Input.dispatchMouseEvent', { type, x, y, button: 'left', clickCount })
  }

  /** Replaces the content of a field by typing. */
  async fill(selector: string, text: string): Promise<void> {
    await this.until(`(field => field?.checkVisibility() && (field.focus(), field.select(), true))(
      document.querySelector(${JSON.stringify(selector)}))`)
    await this.#call('Input.insertText', { text })
  }

  async press(key: string): Promise<void> {
    const text = key === 'Enter' ? '\r' : key.length === 1 ? key : undefined
    const event = { key, windowsVirtualKeyCode: keyCodes.get(key) }
    await this.#call('Input.dispatchKeyEvent', { type: text === undefined ? 'rawKeyDown' : 'keyDown', text, ...event })
    await this.#call('Input.dispatchKeyEvent', { type: 'keyUp', ...event })
  }

  async emulate(width: number, height: number, scheme: 'light' | 'dark'): Promise<void> {
    await this.#call('Emulation.setDeviceMetricsOverride', { width, height, deviceScaleFactor: 1, mobile: false })
    await this.#call('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value: scheme }] })
  }

  /** A PNG of the window. */
  async screenshot(format: 'png' | 'webp'): Promise<Buffer> {
    const { data } = await this.#call('Page.captureScreenshot', { format, ...(format === 'webp' && { quality: 30 }) })
    return Buffer.from(String(data), 'base64')
  }

  async close(): Promise<void> {
    await this.#call('Page.close')
  }
}
