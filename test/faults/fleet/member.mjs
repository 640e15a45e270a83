// A member for changes.ts: the built package behind the example's HTTP interface, with options that the test chooses.
// A message is a change for peer.reconfigure(), and is answered with its error or null. SIGUSR2 leaves gracefully.
import { consoleLogger, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'
import { HttpApi } from '../../../dist/examples/deploy/http-api.js'

const { listen, httpPort, options } = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))
const opening = Peer.open({ ...options, transport: tcp(listen), logger: consoleLogger() })
const api = new HttpApi(httpPort, listen.host, opening)
const peer = await opening

process.on('message', change =>
  peer.reconfigure(change).then(
    () => process.send(null),
    error => process.send(String(error)),
  ),
)
for (const signal of ['SIGTERM', 'SIGUSR2']) {
  process.on(signal, async () => {
    await api.close()
    await (signal === 'SIGUSR2' ? peer.leave() : peer.close())
    process.exit()
  })
}
await api.serve(peer, new AbortController().signal)
