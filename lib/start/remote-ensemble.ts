/** The backend for `VIVARIUM_CONNECT`. Its variables are those of the command `vivarium`. */
import { internalsOf } from '../client/session/client-internals.js'
import type { ClientState } from '../client/session/session-types.js'
import type { ZooKeeperError } from '../model/errors.js'
import { blockingCause, healthOf } from '../model/health-causes.js'
import type { ConnectOptions, ConnectTlsOptions } from '../zookeeper/client/connect-options.js'
import { parseConnectString } from '../zookeeper/client/connect-string.js'
import { openConnection } from '../zookeeper/client/open-connection.js'
import { type Backend, type BackendDependencies, onEnd } from './backend.js'
import type { Remote } from './started-client.js'
import type { VariableName, Variables } from './variables.js'

const NEXT_STEP = 'Check VIVARIUM_CONNECT and the network, then whether a majority of the servers runs'

export async function openRemote({ variables, client: own, logger, ended }: BackendDependencies): Promise<Backend> {
  const remote = remoteOptions(variables)
  variables.throwIfRefused()
  const client = await openConnection(remote.servers, { ...remote.options, ...own, logger })
  let state: ClientState
  client.state$.subscribe(next => {
    state = next
  })
  onEnd(client, ended)
  const why = () => (state === 'suspended' ? 'its server has no quorum' : internalsOf(client).blockingCause?.())
  return {
    client,
    remote,
    health: () => healthOf(state === 'connected' ? [] : [blockingCause('cut-off', `not serving: ${why()}`, NEXT_STEP)]),
    close: () => client.close(),
  }
}

export function remoteOptions(variables: Variables): Remote {
  const servers = variables.text('VIVARIUM_CONNECT')!
  try {
    parseConnectString(servers)
  } catch (error) {
    variables.refuse(`VIVARIUM_CONNECT: ${(error as ZooKeeperError).reason}`)
  }
  const options: ConnectOptions = {
    readOnly: variables.isOn('VIVARIUM_READ_ONLY'),
    tls: tlsOf(variables),
    sasl: variables.login(),
    auth: identitiesOf(variables),
  }
  return { servers, options }
}

/** Every `VIVARIUM_TLS_` variable implies TLS. */
function tlsOf(variables: Variables): ConnectTlsOptions | false {
  if (variables.has('VIVARIUM_TLS_CERT') !== variables.has('VIVARIUM_TLS_KEY'))
    variables.refuse('VIVARIUM_TLS_CERT and VIVARIUM_TLS_KEY need each other')
  const file = (name: VariableName) => (variables.has(name) ? { file: variables.text(name)! } : undefined)
  const tls = {
    ca: file('VIVARIUM_TLS_CA'),
    cert: file('VIVARIUM_TLS_CERT'),
    key: file('VIVARIUM_TLS_KEY'),
    pfx: file('VIVARIUM_TLS_PFX'),
    passphrase: variables.secrets('VIVARIUM_TLS_PASSPHRASE')[0],
    servername: variables.text('VIVARIUM_TLS_SERVERNAME'),
  }
  return (variables.isOn('VIVARIUM_TLS') || Object.values(tls).some(value => value !== undefined)) && tls
}

function identitiesOf(variables: Variables): ConnectOptions['auth'] {
  const lines = variables.secrets('VIVARIUM_AUTH')
  const pairs = lines.map(line => /^([^:]+):(.*)$/.exec(line)).filter(pair => pair !== null)
  if (pairs.length < lines.length)
    variables.refuse(`${variables.sourceOf('VIVARIUM_AUTH')} must have lines such as digest:USER:PASSWORD`)
  return pairs.map(([, scheme, credentials]) => ({ scheme: scheme!, credentials: credentials! }))
}
