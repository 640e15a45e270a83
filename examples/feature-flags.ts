// Feature flags in a web service. An edit at one instance reaches all of them, and every open page, in milliseconds.
// Start three: node feature-flags.js 1, and 2, and 3. Usage: node feature-flags.js ID [base port].
// Instance n has the ports base + n and base + 10 + n.
//   GET  /             a page that shows the flags live, and changes them
//   GET  /flags        the flags as server-sent events
//   PUT  /flags/NAME   the percentage of users who get it, from 0 to 100
//   GET  /checkout     what the flag `new-checkout` decides for the user in the header `x-user`
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import { json as readJson } from 'node:stream/consumers'
import { OpenFeature } from '@openfeature/server-sdk'
import { type Codec, iterate, json, Peer } from 'vivarium'
import { VivariumProvider } from 'vivarium/openfeature'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member

/** A flag in flagd's format. A user keeps the answer when the percentage grows. */
const rollout = (percent: number) => ({
  state: 'ENABLED',
  variants: { on: true, off: false },
  defaultVariant: 'off',
  targeting: {
    fractional: [
      ['on', percent],
      ['off', 100 - percent],
    ],
  },
  metadata: { percent },
})

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:', // kept while a majority of the instances lives
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ codec: json as Codec<ReturnType<typeof rollout>>, onExpiry: 'renew' })
await zk.create('/flags/new-checkout', rollout(0), { parents: true, ifMissing: true })
await OpenFeature.setProviderAndWait(new VivariumProvider(zk, '/flags'))
const features = OpenFeature.getClient()
const flags = await zk.mirror('/flags') // for the page

const page = `<!doctype html><title>Feature flags</title><h1>Feature flags</h1><ul id="flags"></ul><script>
  new EventSource('/flags').onmessage = ({ data }) =>
    document.querySelector('#flags').replaceChildren(...Object.entries(JSON.parse(data)).map(([name, percent]) => {
      const flag = document.createElement('li')
      flag.textContent = name + ': ' + percent + ' %'
      flag.onclick = () => fetch('/flags/' + name, { method: 'PUT', body: percent === 100 ? '0' : '100' })
      return flag
    }))
</script>`

/** A page behind a slow network gets the newest flags when it is ready for them, and none in between. */
async function sendFlags(response: ServerResponse): Promise<void> {
  const left = new AbortController()
  response.once('close', () => left.abort())
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' })
  for await (const now of iterate(flags.snapshot$, { signal: left.signal, slow: 'latest' })) {
    const percents = Object.fromEntries([...now].map(([name, flag]) => [name, flag?.metadata?.percent]))
    const isSent = response.write(`data: ${JSON.stringify(percents)}\n\n`)
    if (!isSent) await once(response, 'drain', { signal: left.signal })
  }
  response.end()
}

const server = createServer(async (request, response) => {
  const { method, url = '' } = request
  const name = /^\/flags\/([\w-]+)$/.exec(url)?.[1]
  try {
    if (method === 'PUT' && name !== undefined) {
      const percent = (await readJson(request)) as number
      if (!Number.isInteger(percent) || percent < 0 || percent > 100) return response.writeHead(400).end('0 to 100')
      await zk.set(`/flags/${name}`, rollout(percent), { upsert: true })
      response.end()
    } else if (method !== 'GET') response.writeHead(405).end()
    else if (url === '/checkout') {
      const isNew = await features.getBooleanValue('new-checkout', false, {
        targetingKey: `${request.headers['x-user']}`,
      })
      response.end(isNew ? 'the new checkout' : 'the old checkout')
    } else if (url === '/flags') await sendFlags(response)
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
