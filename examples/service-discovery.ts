// A service whose instances know each other, and report the list to a load balancer by HTTP.
// Start three: node service-discovery.js 1, and 2, and 3. Usage: node service-discovery.js ID [base port].
// Instance n has the ports base + n and base + 10 + n.
//   GET  /instances   the addresses of the instances that take requests
//   POST /drain       this instance takes no more requests, such as before a deployment
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Peer } from 'vivarium'
import { Group } from 'vivarium/recipes'
import { tcp } from 'vivarium/transports/tcp'

const [id = '1', basePort = '2880'] = process.argv.slice(2)
const port = (member = 0) => Number(basePort) + member
const httpPort = port(10 + Number(id))
const address = `http://127.0.0.1:${httpPort}`

const peer = await Peer.open({
  id: Number(id),
  dataDir: ':memory:', // kept while a majority of the instances lives
  transport: tcp({ port: port(Number(id)) }),
  members: Object.fromEntries([1, 2, 3].map(member => [member, `tcp://127.0.0.1:${port(member)}`])),
})
await peer.serving() // waits for the others
const group = new Group(await peer.client({ onExpiry: 'renew' }), '/services/api')
const me = await group.join({ name: id, address, health: 'down' })

let instances = [address]
group.members$.subscribe(members => {
  instances = members.filter(({ health }) => health === 'up').map(({ address }) => address ?? '')
  console.log(`instances: ${instances.join(' ')}`)
})

const server = createServer(async ({ method, url }, response) => {
  try {
    if (method === 'GET' && url === '/instances') return response.end(JSON.stringify(instances))
    if (method !== 'POST' || url !== '/drain') return response.writeHead(404).end()
    await me.update({ health: 'down' })
    response.end()
  } catch (error) {
    response.writeHead(503).end(String(error))
  }
})
server.listen(httpPort, '127.0.0.1')
await once(server, 'listening')
await me.update({ health: 'up' })

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    await me.leave() // the others know at once
    server.close()
    await peer.close()
  })
