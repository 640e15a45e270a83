// Starts the three services on this machine, with their store and their secret in ./data/shop. Ctrl-C stops them.
// With --disks, each member also keeps the data in a directory of its own.
import { fork } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

const [store, secret] = [pathToFileURL('data/shop/store').href, resolve('data/shop/secret')]
mkdirSync('data/shop/store', { recursive: true })
if (!existsSync(secret)) writeFileSync(secret, randomBytes(32).toString('base64'), { mode: 0o600 })
console.log(`for the command: export VIVARIUM_STORE="${store}" VIVARIUM_SECRET_FILE="${secret}"`)

const shared = { VIVARIUM_SECRET_FILE: secret, VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_LOG_LEVEL: 'error' }
const member = { VIVARIUM_STORE: store, VIVARIUM_HISTORY_PATHS: '/config' }
const client = { VIVARIUM_STORE: '', VIVARIUM_CONNECT: store }
const services = { gateway: member, orders: { ...member, PORT: '0' }, worker: { ...client, PORT: '0' } }

const children = Object.entries(services).map(([name, own]) => {
  const disk = process.argv.includes('--disks') && own.VIVARIUM_STORE && { VIVARIUM_DATA_DIR: `data/shop/${name}` }
  const env = { ...process.env, ...shared, ...own, ...disk, VIVARIUM_SERVICE: name }
  return fork(new URL(`${name}.mjs`, import.meta.url), { env }).on('exit', code => stop(code ?? 1))
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stop(0))

/** Stops one at a time. The worker is first, because it needs a member to close its session. */
function stop(code) {
  process.exitCode ||= code
  children.findLast(child => child.exitCode === null && child.signalCode === null)?.kill()
}
