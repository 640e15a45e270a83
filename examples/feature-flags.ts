// Feature flags in a web service. An edit at one instance reaches all of them, and every open page, in milliseconds.
// Start three: node feature-flags.js 1, and 2, and 3. Usage: node feature-flags.js ID [base port].
// Instance n has the ports base + n and base + 10 + n.
//   GET  /             a page that shows the flags live, and changes them
//   GET  /flags        the flags as server-sent events
//   PUT  /flags/NAME   true or false
//   GET  /checkout     what the flag `new-checkout` decides
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import { json as readJson } from 'node:stream/consumers'
import { type Codec, iterate, json, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:', // kept while a majority of the instances lives
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ codec: json as Codec<boolean>, onExpiry: 'renew' })
await zk.create('/flags/new-checkout', false, { parents: true, ifMissing: true })
const flags = await zk.mirror('/flags')

const page = `<!doctype html><title>Feature flags</title><h1>Feature flags</h1><ul id="flags"></ul><script>
  new EventSource('/flags').onmessage = ({ data }) =>
    document.querySelector('#flags').replaceChildren(...Object.entries(JSON.parse(data)).map(([name, on]) => {
      const flag = document.createElement('li')
      flag.textContent = name + ': ' + (on ? 'on' : 'off')
      flag.onclick = () => fetch('/flags/' + name, { method: 'PUT', body: String(!on) })
      return flag
    }))
</script>`

/** A page behind a slow network gets the newest flags when it is ready for them, and none in between. */
async function sendFlags(response: ServerResponse): Promise<void> {
  const left = new AbortController()
  response.once('close', () => left.abort())
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' })
  for await (const now of iterate(flags.snapshot$, { signal: left.signal, slow: 'latest' })) {
    const isSent = response.write(`data: ${JSON.stringify(Object.fromEntries(now))}\n\n`)
    if (!isSent) await once(response, 'drain', { signal: left.signal })
  }
  response.end()
}

const server = createServer(async (request, response) => {
  const { method, url = '' } = request
  const name = /^\/flags\/([\w-]+)$/.exec(url)?.[1]
  try {
    if (method === 'PUT' && name !== undefined) {
      const on = await readJson(request)
      if (typeof on !== 'boolean') return response.writeHead(400).end('true or false')
      await zk.set(`/flags/${name}`, on, { upsert: true })
      response.end()
    } else if (method !== 'GET') response.writeHead(405).end()
    else if (url === '/checkout') response.end(flags.get('new-checkout') ? 'the new checkout' : 'the old checkout')
    else if (url === '/flags') await sendFlags(response)
    else if (url === '/') response.setHeader('content-type', 'text/html').end(page)
    else response.writeHead(404).end()
  } catch (error) {
    if (!response.headersSent) response.writeHead(error instanceof SyntaxError ? 400 : 503)
    response.end()
  }
})
server.listen(port(10 + Number(id)), '127.0.0.1')
await once(server, 'listening')
console.log(`http://127.0.0.1:${port(10 + Number(id))}`)

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    server.close()
    await peer.close() // ends the event streams, too
    server.closeAllConnections()
  })
