/**
 * Lets a reconfig give this peer another client port, as in ZooKeeper.
 * - This applies only if its entry in the options names the port at which it listens. Any other port is a proxy's.
 * - A member that was added through `join` reports its own ports.
 */
import type { EnsembleConfig } from '../../model/members/ensemble-config.ts'
import { hostAndPortOf } from '../../model/members/server-lines.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import type { MemberHost } from './member-changes.ts'

export function followListedPorts(
  host: Pick<MemberHost, 'core' | 'onChange'>,
  { id, config, clientPort }: Pick<ResolvedPeerOptions, 'id' | 'config' | 'clientPort'>,
  port: { useListed(port: number | undefined, securePort: number | undefined): void },
): void {
  const portsIn = ({ members }: EnsembleConfig) => {
    const own = members.find(member => member.id === id && member.incarnation === undefined)
    return [own?.clientAddress, own?.secureClientAddress].map(address => hostAndPortOf(address)?.port)
  }
  const listening = [clientPort?.port, clientPort?.tls?.port]
  const mayMove = portsIn(config).map((stated, at) => stated !== undefined && stated === listening[at])
  const follow = (): void => {
    const { serving, appliedList } = host.core.status
    // A peer that is catching up replays outdated lists.
    if (!serving) return
    const [plain, secure] = portsIn(appliedList).map((listed, at) => (mayMove[at] ? listed : undefined))
    port.useListed(plain, secure)
  }
  host.onChange(follow)
  follow()
}
