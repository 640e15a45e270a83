/** The HTTP server of an application that does little, and an open-loop load for it. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { openLoop, type Pace } from './open-loop.ts'

const CONNECTIONS = 8
const REQUEST = 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n'

/** Resolves with its port. The server does not keep the process alive. */
export async function serveHttp(): Promise<number> {
  const server = createServer((request, response) => {
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify({ path: request.url, at: Date.now() }))
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return (server.address() as AddressInfo).port
}

/** Resolves with the latencies in ms. Requests are pipelined, so a slow answer holds back no later request. */
export async function httpRequests(port: number, pace: Pace): Promise<number[]> {
  const lanes = await Promise.all(Array.from({ length: CONNECTIONS }, () => openLane(port)))
  try {
    return await openLoop(pace, (index, done) => {
      const { socket, waiting } = lanes[index % CONNECTIONS]!
      waiting.push(done)
      socket.write(REQUEST)
    })
  } finally {
    for (const { socket } of lanes) socket.destroy()
  }
}

async function openLane(port: number) {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  await once(socket, 'connect')
  const waiting: ((succeeded: boolean) => void)[] = []
  socket.on('data', (chunk: Buffer) => {
    // An answer has one closing brace, at its end.
    for (let at = chunk.indexOf('}'); at >= 0; at = chunk.indexOf('}', at + 1)) waiting.shift()!(true)
  })
  socket.on('error', () => {})
  socket.on('close', () => waiting.shift()?.(false))
  return { socket, waiting }
}
