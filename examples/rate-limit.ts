// A rate limit for a fleet: each user may send 10 requests a minute, to all processes together.
// Start three processes: node rate-limit.js 1, and 2, and 3. Then: curl -H 'x-user: ada' 127.0.0.1:2891
// Usage: node rate-limit.js ID [window in ms] [base port]
import { createServer } from 'node:http'
import { Peer } from 'vivarium'
import { Counter } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', windowMs = '60000', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member
const LIMIT = 10

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:',
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ onExpiry: 'renew' })

// One counter per user and window, which disappears after the window. Requests that come at once are one write.
// A user can send 20 requests in a short time if a window ends in between.
async function allows(user = '') {
  const window = Math.floor(Date.now() / Number(windowMs))
  const path = `/limits/user-${encodeURIComponent(user)}/${window}`
  try {
    return (await new Counter(zk, path, { ttl: 2 * Number(windowMs) }).add(1, { timeout: 5_000 })) <= LIMIT
  } catch (error) {
    console.error(error)
    return true // fail open: a counter that is unavailable should not stop the service
  }
}

const server = createServer(async (request, response) => {
  const allowed = await allows(String(request.headers['x-user'] ?? 'anonymous'))
  response.writeHead(allowed ? 200 : 429).end(allowed ? 'hello\n' : 'too many requests\n')
})
server.listen(port(10 + Number(id)), '127.0.0.1', () => console.log('ready'))

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    await new Promise(resolve => server.close(resolve))
    await peer.close()
  })
