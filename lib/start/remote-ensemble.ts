/** The backend for `VIVARIUM_CONNECT`. The command `vivarium` takes its options from `clientOptions` too. */
import { internalsOf } from '../client/session/client-internals.ts'
import { except } from '../client/session/reply-error.ts'
import type { ClientState } from '../client/session/session-types.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import { blockingCause, healthOf } from '../model/health-causes.ts'
import { START_CLOSE_MS } from '../model/timing.ts'
import { checkStoreUrl } from '../store/store-url.ts'
import type { ConnectOptions } from '../zookeeper/client/connect-options.ts'
import { isStoreUrl, parseConnectString } from '../zookeeper/client/connect-string.ts'
import { openConnection } from '../zookeeper/client/open-connection.ts'
import { type Backend, type BackendDependencies, onEnd } from './backend.ts'
import { secretOf } from './secret-variables.ts'
import type { Remote } from './started-client.ts'
import type { VariableName, Variables } from './variables.ts'

const NEXT_STEP = 'Check VIVARIUM_CONNECT and the network, then whether a majority of the servers runs'
const WITH_STORE =
  'Check the store first if the message names it. ' +
  `Otherwise: ${NEXT_STEP}. If they have several networks, set their VIVARIUM_ADDRESS to a shared subnet`

/** @param open the simulation has its own network */
export async function openRemote(
  { variables, client: own, logger, signal, ended }: BackendDependencies,
  open = openConnection,
): Promise<Backend> {
  const remote = remoteOptions(variables)
  variables.throwIfRefused()
  const client = await open(remote.servers, { ...remote.options, ...own, logger }, { stopping: signal })
  let state: ClientState
  client.state$.subscribe(next => {
    state = next
  })
  onEnd(client, ended)
  const why = () => (state === 'suspended' ? 'its server has no quorum' : internalsOf(client).blockingCause?.())
  const next = isStoreUrl(remote.servers) ? WITH_STORE : NEXT_STEP
  return {
    client,
    remote,
    health: () => healthOf(state === 'connected' ? [] : [blockingCause('cut-off', `not serving: ${why()}`, next)]),
    // Without a server it would wait for the session timeout, which may be longer than the grace period.
    close: () => except('CONNECTION_LOSS', client.close({ timeout: START_CLOSE_MS })),
  }
}

export function remoteOptions(variables: Variables): Remote {
  const servers = variables.text('VIVARIUM_CONNECT')!
  try {
    if (isStoreUrl(servers)) checkStoreUrl(servers)
    else parseConnectString(servers)
  } catch (error) {
    variables.refuse(`VIVARIUM_CONNECT: ${(error as ZooKeeperError).reason}`)
  }
  return { servers, options: isStoreUrl(servers) ? storeClientOptions(variables) : clientOptions(variables) }
}

/** The options of a client that finds its servers in a store. */
function storeClientOptions(variables: Variables) {
  return { ...clientOptions(variables), ...secretOf(variables) } satisfies ConnectOptions
}

/** How a client of a remote ensemble proves itself, and which servers it trusts. */
export function clientOptions(variables: Variables) {
  return {
    readOnly: variables.isOn('VIVARIUM_READ_ONLY'),
    tls: tlsOf(variables),
    sasl: loginOf(variables),
    auth: pairsOf(variables, 'VIVARIUM_AUTH', 'lines such as digest:USER:PASSWORD').map(([scheme, credentials]) => ({
      scheme,
      credentials,
    })),
  } satisfies ConnectOptions
}

/** Every `VIVARIUM_TLS_` variable implies TLS. */
function tlsOf(variables: Variables) {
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

/** Another server than a peer may have a user with an empty password. */
function loginOf(variables: Variables): ConnectOptions['sasl'] {
  const form = 'one line, USER:PASSWORD'
  const [login, ...others] = pairsOf(variables, 'VIVARIUM_SASL', form)
  if (others.length > 0) variables.refuse(`${variables.sourceOf('VIVARIUM_SASL')} must have ${form}`)
  return login && { username: login[0], password: login[1] }
}

/** The lines of a secret, each divided at its first colon. */
function pairsOf(variables: Variables, name: 'VIVARIUM_AUTH' | 'VIVARIUM_SASL', form: string): [string, string][] {
  const lines = variables.secrets(name)
  if (lines.some(line => line.indexOf(':') < 1)) variables.refuse(`${variables.sourceOf(name)} must have ${form}`)
  return lines.map(line => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)])
}
