/**
 * The tables of options. A row has the doc comment of an option, its `@default`, and the bounds that validate it.
 * A new option of a declaration below gets its row without a change here.
 */
import { cfgKeys } from '../../../lib/cli/zoo-cfg/cfg-keys.ts'
import { autopilotNumbers } from '../../../lib/host/options/autopilot-options.ts'
import { clientPortNumbers } from '../../../lib/host/options/client-port-options.ts'
import { peerNumbers } from '../../../lib/host/options/peer-options.ts'
import { type Member, membersOf, split, table } from './doc-comments.ts'

type Bounds = Readonly<Record<string, { readonly min: number; readonly max: number }>>

const MIB = 1024 ** 2

function numberText(value: number): string {
  if (value < MIB || value % MIB !== 0) return value < 10_000 ? String(value) : value.toLocaleString('en-US')
  return value % (1024 * MIB) === 0 ? `${value / (1024 * MIB)} GiB` : `${value / MIB} MiB`
}

function defaultText({ byDefault, isOptional }: Member): string {
  if (byDefault === undefined) return isOptional ? '' : 'required'
  if (/^(true|false|'[^']*'|\[.*\])$/.test(byDefault)) return `\`${byDefault}\``
  return byDefault.replace(/^\d[\d_]*\b(?!\.)( \(\d+ MiB\))?/, text =>
    numberText(parseInt(text.replaceAll('_', ''), 10)),
  )
}

/** A comment gives ZooKeeper's name of an option in brackets. The table has a column for it. */
function withoutKey(text: string): [meaning: string, key: string] {
  const key = [...text.matchAll(/ \(([\w.]+)\)/g)].map(([, name]) => name!).find(name => name in cfgKeys)
  return key === undefined ? [text, ''] : [text.replace(` (${key})`, ''), `\`${key}\``]
}

/** The comment of an internal option has only its tag. */
const isPublic = ({ text, byDefault }: Member) => text !== '' || byDefault !== undefined

function options(members: readonly Member[], bounds: Bounds = {}): string {
  const rows = members.filter(isPublic).map(member => {
    const [meaning, key] = withoutKey(member.text)
    const range = bounds[member.name]
    return [
      `\`${member.name}\``,
      defaultText(member),
      range === undefined ? '' : `${numberText(range.min)} … ${numberText(range.max)}`,
      meaning,
      key,
    ]
  })
  return table(['option', 'default', 'bounds', 'meaning', 'ZooKeeper'], rows)
}

const from = (file: string, ...declarations: string[]) => declarations.flatMap(name => membersOf(file, name))
const ofHost = (name: string, ...declarations: string[]) => from(`lib/host/options/${name}-options.ts`, ...declarations)

const peer = [
  ...ofHost('peer', 'PeerOptions', 'hostNumbers'),
  ...from('lib/core/protocol-options.ts', 'protocolNumbers', 'protocolSwitches'),
  ...from('lib/storage/log-retention.ts', 'retentionNumbers'),
]
const [commonOfPeer, advancedOfPeer] = split(peer, [
  ...['dataDir', 'id', 'members', 'transport', 'ensemble'],
  ...['autopilot', 'thread', 'clientPort', 'historyKept', 'logger'],
])

const port = ofHost('client-port', 'ClientPortOptions', 'clientPortNumbers', 'clientPortFractions')
const isThrottle = ({ name }: Member) => /throttle|^connection(Token|Drop)|^largeRequest/i.test(name)
const [commonOfPort, advancedOfPort] = split(port, ['port', 'host', 'path', 'tls', 'sasl', 'fourLetterWords'])
const TLS = 'lib/platform/auth/client-tls.ts'

export const optionTables = {
  start: options(from('lib/start/start-options.ts', 'StartOptions')),
  client: options(from('lib/client/values/client-options.ts', 'ClientOptions')),
  connect: options(from('lib/zookeeper/client/connect-options.ts', 'ConnectOptions')),
  peer: options(commonOfPeer),
  'peer-join': options(ofHost('join', 'JoinOptions')),
  'peer-store': options(ofHost('store', 'StoreOptions')),
  'peer-access': options(ofHost('auth', 'AuthOptions')),
  'peer-advanced': options(advancedOfPeer, peerNumbers),
  autopilot: options(ofHost('autopilot', 'AutopilotOptions', 'autopilotNumbers'), autopilotNumbers),
  members: options(from('lib/model/members/ensemble-config.ts', 'MemberOptions')),
  tcp: options(from('transports/tcp/tcp-options.ts', 'TcpOptions')),
  ensemble: options(from('lib/testing/ensemble-options.ts', 'EnsembleOptions')),
  'client-port': options(commonOfPort, clientPortNumbers),
  'client-port-advanced': options(
    advancedOfPort.filter(member => !isThrottle(member)),
    clientPortNumbers,
  ),
  'client-port-throttles': options(advancedOfPort.filter(isThrottle), clientPortNumbers),
  'client-port-tls': options(from(TLS, 'Certificates', 'ClientTlsOptions')),
  'client-port-sasl': options(from(TLS, 'ClientSaslOptions')),
  'admin-server': options(ofHost('client-port', 'AdminServerOptions')),
}
