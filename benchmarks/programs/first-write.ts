/**
 * A process that starts a lone peer on disk and writes once. Without a data directory it is bare Node.js.
 * The second argument `thread` gives the peer a thread.
 * It prints a `Started` as JSON. It imports nothing before that write, except the package.
 */
import type { Started } from '../starts.ts'

const [dataDir, mode] = process.argv.slice(2)
if (dataDir !== undefined) {
  const { json, Peer, start } = await import('../../lib/index.ts')
  // The guard also runs this with commits that have no `start`.
  const zk =
    start === undefined
      ? await (await Peer.open({ id: 1, dataDir })).client({ codec: json })
      : await start({ env: { VIVARIUM_DATA_DIR: dataDir }, ...(mode === 'thread' && { peer: { thread: true } }) })
  await zk.create('/first', { retries: 2 })
}
const at = Number(process.hrtime.bigint()) / 1e6
const { user, system } = process.cpuUsage()
const mib = process.memoryUsage.rss() / 2 ** 20

// The debugger reports the scripts that V8 holds. The cache of `require` adds JSON and native addons.
const { Session } = await import('node:inspector')
const { createRequire } = await import('node:module')
const { fileURLToPath } = await import('node:url')
const files = new Set(Object.keys(createRequire(import.meta.url).cache))
const session = new Session()
session.connect()
session.on('Debugger.scriptParsed', ({ params: { url } }) => {
  if (url.startsWith('file:')) files.add(fileURLToPath(url))
})
session.post('Debugger.enable')
const started: Started = { at, cpuMs: (user + system) / 1000, mib, files: files.size }
process.stdout.write(`\n${JSON.stringify(started)}`, () => process.exit())
