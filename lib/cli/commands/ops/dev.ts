/** `vivarium dev`. */
import { command, refuse } from '../../command.ts'
import { jsonFlag, variableOf } from '../../server-flags.ts'

const PORT_MAX = 65_535

export const dev = command({
  name: 'dev',
  summary: 'runs an ensemble of N peers (3) in this process, for development',
  details: 'It prints the connect string when all peers serve, and runs until SIGINT or SIGTERM.',
  operands: [{ name: 'N', kind: [...'1234567'], optional: true }],
  flags: {
    port: { value: 'PORT', range: [0, PORT_MAX], help: 'the first of N client ports; 0 picks free ones (2181)' },
    host: { value: 'ADDRESS', help: 'where the client ports listen (127.0.0.1)' },
    'data-dir': { value: 'DIRECTORY', kind: 'file', help: 'keeps the data there for the next start (in memory)' },
    ...jsonFlag,
  },
  examples: ['vivarium dev', 'vivarium dev 5 --data-dir data', 'vivarium dev 1 --port 0 --json'],
  hints: { PORT_IN_USE: '--port chooses other ports, and --port 0 free ones' },
  async run({ operands: [count = '3'], flags: { port = 2181, host = '127.0.0.1', 'data-dir': dataDir }, out, signal }) {
    const size = Number(count)
    if (port + size - 1 > PORT_MAX) refuse(`${size} ports from ${port} on go past ${PORT_MAX}`)
    const { runEnsemble } = await import('./dev-ensemble.ts')
    await runEnsemble({ size, port, host, dataDir, signal }, peers => {
      const server = peers.map(({ server }) => server).join(',')
      out.result({ server, peers }, [
        ...peers.map(({ id, server, role }) => `peer ${id}: clients at ${server}, ${role}`),
        `The data are in ${dataDir ?? 'memory'}. Ctrl-C ends the ensemble. In another terminal:`,
        `export ${variableOf('server')}=${server}`,
      ])
    })
  },
})
