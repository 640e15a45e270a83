/** Reads the keys with which a peer joins an ensemble without `server.N` lines. */
import { type HostAndPort, isWildcard, parseTcpAddress } from '../../../transports/tcp/tcp-address.js'
import type { JoinOptions } from '../../host/options/join-options.js'
import { type CfgValues, given } from './cfg-values.js'

export interface CfgJoin {
  readonly options: JoinOptions
  /** The advertised address. Set only if the ensemble assigns this peer's id. */
  readonly own: HostAndPort | undefined
}

/** @param isListed whether the file has `server.N` lines. */
export function readJoin(values: CfgValues, isListed: boolean): CfgJoin {
  const join = values.text('vivarium.join')?.split(/[\s,]+/)
  const founders = values.text('vivarium.bootstrap')
  if (founders !== undefined && !['single', '3', '5', '7'].includes(founders))
    values.complaints.push(`vivarium.bootstrap=${founders} must be single, 3, 5 or 7`)
  const bootstrap = founders === undefined || founders === 'single' ? founders : { expect: Number(founders) }
  const options = given({ join, bootstrap, zone: values.text('vivarium.zone') } as const)
  const address = values.text('vivarium.address')
  if (isListed || (join ?? bootstrap) === undefined) {
    if (address !== undefined)
      values.complaints.push('vivarium.address needs vivarium.join or vivarium.bootstrap, and no line server.N')
    return { options, own: undefined }
  }
  const own = parseTcpAddress(address ?? '')
  if (own === undefined || isWildcard(own.host))
    values.complaints.push('vivarium.address must say where the other peers dial this one, such as tcp://10.0.0.1:2888')
  return { options, own }
}
