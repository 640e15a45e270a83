/**
 * Reads the server-sent events of one screen, and reconnects when the stream ends or times out.
 * It uses `fetch`, because an EventSource cannot send the token in a header.
 */
import type { Failure } from './answers.js'
import { Failed, request } from './api.js'
import type { Parameters } from './route.js'

const RETRY_MS = 1500
/** The server sends something every 3 s. */
const SILENCE_MS = 8000

export interface Listener {
  event(name: string, data: object): void
  lost(failure: Failure): void
}

/** Returns a function that stops listening. */
export function listen(parameters: Parameters, listener: Listener): () => void {
  let attempt: AbortController
  let timer: number | undefined
  let isOver = false
  const after = (ms: number, act: () => void): void => {
    clearTimeout(timer)
    timer = setTimeout(act, ms)
  }
  const heard = () => after(SILENCE_MS, () => attempt.abort())

  const connect = async (): Promise<void> => {
    attempt = new AbortController()
    heard()
    let failure: Failure = { code: 'NO_ANSWER', message: 'The connection to the server of this page has ended.' }
    try {
      const { body } = await request('live', parameters, { signal: attempt.signal })
      for await (const [, name, data] of eventsIn(body!, heard)) if (!isOver) listener.event(name!, JSON.parse(data!))
    } catch (error) {
      if (error instanceof Failed) failure = error
      else if (!attempt.signal.aborted) failure = { code: 'NO_ANSWER', message: `${error}` }
      attempt.abort()
    }
    if (isOver) return
    after(RETRY_MS, connect)
    listener.lost(failure)
  }
  void connect()
  return () => {
    isOver = true
    clearTimeout(timer)
    attempt.abort()
  }
}

async function* eventsIn(body: ReadableStream<Uint8Array>, heard: () => void): AsyncIterable<RegExpExecArray> {
  const reader = body.getReader()
  const decoder = new TextDecoder()
  let rest = ''
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    heard()
    const blocks = (rest + decoder.decode(part.value, { stream: true })).split('\n\n')
    rest = blocks.pop()!
    for (const block of blocks) {
      // With the flag s, a dot also matches U+2028, which JSON leaves as it is.
      const event = /^event: (\w+)\ndata: (.*)$/s.exec(block)
      if (event !== null) yield event
    }
  }
}
