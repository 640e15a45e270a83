/** `vivarium admin`. */
import { command } from '../../command.ts'
import { serverFlags } from '../../server-flags.ts'

export const admin = command({
  name: 'admin',
  summary: 'serves the admin page of a running ensemble',
  details: `It prints a link that signs in, and runs until SIGINT or SIGTERM.
The token is random, unless --token-file or VIVARIUM_ADMIN_TOKEN has one. A given token is not printed.
The page has the rights of --auth, --sasl or --tls-cert. With --read-only it also refuses every change.`,
  operands: [],
  flags: {
    port: { value: 'PORT', range: [0, 65_535], help: 'the port of the page; 0 picks a free one (2180)' },
    host: { value: 'ADDRESS', help: 'the address of the page (127.0.0.1); outside loopback it needs --insecure' },
    insecure: { help: 'lets other machines open the page, although the token travels unencrypted' },
    'allow-host': { value: 'NAME', repeats: true, help: 'a host name under which the page is opened; may be repeated' },
    'token-file': { value: 'FILE', kind: 'file', help: 'contains the token: 16 to 512 visible ASCII characters' },
    ...serverFlags,
  },
  outsideShell: true,
  examples: ['vivarium admin --server zk1,zk2,zk3', 'vivarium admin --read-only --token-file /run/secrets/admin'],
  hints: { PORT_IN_USE: '--port chooses another port, and --port 0 a free one' },
  async run({ flags, env, connection, out, signal }) {
    const { serveAdmin } = await import('./admin-server.ts')
    const { port = 2180, host = '127.0.0.1', insecure = false } = flags
    const [hosts, tokenFile] = [flags['allow-host'] ?? [], flags['token-file']]
    await serveAdmin({ connection, port, host, insecure, hosts, tokenFile, env, signal }, url =>
      out.result({ url }, [`The admin page is at ${url}`, 'Ctrl-C ends it.']),
    )
  },
})
