// A rate limit for a fleet: each user may send 10 requests in any minute, to all processes together.
// Start three processes: node rate-limit.js 1, and 2, and 3. Then: curl -i -H 'x-user: ada' 127.0.0.1:2891
// Usage: node rate-limit.js ID [window in ms] [base port]
import { createServer } from 'node:http'
import { Peer } from 'vivarium'
import { RateLimiter } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', windowMs = '60000', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:',
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const zk = await peer.client({ onExpiry: 'renew' })

// After 5 s without a quorum it refuses. `whenUnavailable: 'allow'` would keep the service open, without a limit.
const limiter = new RateLimiter(zk, '/limits/users', { limit: 10, windowMs: Number(windowMs), timeout: 5000 })

const server = createServer(async (request, response) => {
  const { allowed, remaining, retryAfterMs } = await limiter.take(String(request.headers['x-user'] ?? 'anonymous'))
  if (allowed) response.end(`hello, ${remaining} requests are left\n`)
  else response.writeHead(429, { 'retry-after': `${Math.ceil(retryAfterMs / 1000)}` }).end('too many requests\n')
})
server.listen(port(10 + Number(id)), '127.0.0.1', () => console.log('ready'))

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    await new Promise(resolve => server.close(resolve))
    await peer.close()
  })
