/** The faults of client-run.ts, by name. Each lasts until `Servers.heal`. */
import { between } from '../harness/network.ts'
import { CLIENTS, IDS, type Servers } from './servers.ts'

type Fault = (servers: Servers, roles: { readonly leader: number; readonly follower: number }) => Promise<unknown>

export const serverFaults: Readonly<Record<string, Fault>> = {
  'leader killed': (servers, { leader }) => servers.kill([leader]),
  'clients cut off': ({ network }) => network.cut(between(CLIENTS, IDS)),
  'follower cut off with its clients': ({ network }, { follower }) => network.cut(between(follower, IDS)),
  'all killed': servers => servers.kill(IDS),
  'leader cut off with its clients': ({ network }, { leader }) => network.cut(between(leader, IDS)),
  'follower killed': (servers, { follower }) => servers.kill([follower]),
  'answers held back': ({ network }) => network.cut(IDS.map(id => [id, CLIENTS])),
  'quorum killed': (servers, { leader, follower }) => servers.kill([leader, follower]),
  'leader cut off alone': ({ network }, { leader }) => network.cut(between(leader, [CLIENTS, ...IDS])),
  'follower killed silently': async (servers, { follower }) => {
    await servers.network.cut(between(follower, [CLIENTS, ...IDS]))
    await servers.kill([follower])
  },
}
