// A service with a peer inside. Every instance runs this file; docs/operating/deploy.md lists its environment.
import { readFile } from 'node:fs/promises'
import { isIPv6 } from 'node:net'
import { join } from 'node:path'
import { consoleLogger, Peer, type PeerOptions } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'
import { HttpApi } from './http-api.js'

const VOTERS = 3
const { ENSEMBLE = 'shop', ADDRESS = '127.0.0.1', LISTEN = ADDRESS, JOIN, DATA_DIR, ZONE } = process.env
const { SECRET_FILE, VIVARIUM_SASL_FILE, VIVARIUM_RECOVER } = process.env
const { NODE_APP_INSTANCE = '', INDEX = NODE_APP_INSTANCE, REPLACE_AFTER_MS = '60000' } = process.env
if (!JOIN || !DATA_DIR || !SECRET_FILE) throw new Error('set JOIN, DATA_DIR and SECRET_FILE')
// PM2 numbers the instances of one host. Each needs its own ports and directory.
const offset = Number(NODE_APP_INSTANCE)
const port = 2888 + offset
const inMemory = DATA_DIR === ':memory:'

// A new peer waits in Peer.open until it has found the others. Signals and probes must work meanwhile.
const stopping = new AbortController()
const { signal } = stopping
const stopped = new Promise(resolve => signal.addEventListener('abort', resolve))
for (const name of ['SIGTERM', 'SIGINT', 'SIGUSR2']) process.on(name, () => stopping.abort(name))

const opening = Peer.open({
  ensemble: ENSEMBLE,
  dataDir: inMemory ? DATA_DIR : join(DATA_DIR, NODE_APP_INSTANCE),
  transport: tcp({
    host: LISTEN,
    port,
    advertise: `tcp://${isIPv6(ADDRESS) ? `[${ADDRESS}]` : ADDRESS}:${port}`,
    secretFile: SECRET_FILE,
  }),
  join: JOIN.split(','),
  bootstrap: { expect: VOTERS },
  autopilot: {
    voters: VOTERS,
    replaceAfterMs: Number(REPLACE_AFTER_MS),
    // A signal does not say whether the instance comes back. The first three with a disk always do.
    stay: inMemory || Number(INDEX) >= VOTERS ? 'temporary' : 'permanent',
  },
  recover: VIVARIUM_RECOVER,
  ...(ZONE ? { zone: ZONE } : {}),
  ...(VIVARIUM_SASL_FILE ? await operatorPort(VIVARIUM_SASL_FILE) : {}),
  closeTimeoutMs: 10_000,
  logger: consoleLogger(),
  signal,
})
const api = new HttpApi(8080 + offset, LISTEN, opening)

let peer: Peer | undefined
try {
  peer = await opening
  // A failed peer has stopped and logged the reason. The supervisor starts the process again.
  peer.status$.subscribe(({ state }) => state === 'failed' && process.exit(1))
  await api.serve(peer, signal)
  process.send?.('ready')
  await stopped
} catch (error) {
  if (!signal.aborted) throw error
}

await api.close()
await (signal.reason === 'SIGUSR2' ? peer?.leave() : peer?.close())
process.exit() // PM2's channel would keep the process alive

/** A client port for `vivarium status` and `backup`, which read the same file. A client there may change all data. */
async function operatorPort(file: string): Promise<Partial<PeerOptions>> {
  const [, user, password] = /^([^:\n]+):(.+)$/.exec((await readFile(file, 'utf8')).trim()) ?? []
  if (!user || !password) throw new Error(`${file} must have one line, USER:PASSWORD`)
  const sasl = { users: { [user]: password }, superUsers: [user] } // a backup reads every znode, whatever its ACL
  return { clientPort: { host: LISTEN, port: 2181 + offset, sasl }, enforceAuthSchemes: ['sasl'] }
}
