/** Where an application of a run lives, and how it gets a client. Made by host-sites.ts and ../channels/. */
import type { Client } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { Identities } from '../../../lib/model/tree/acl.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'

/** The service that a roaming application accepts, and the service it gets. */
export interface Service {
  /** Accepts a peer without a leader, which serves reads only. */
  readonly contentWithReads: boolean
  readonly served: (readOnly: boolean) => void
}

export interface Site {
  readonly name: string
  /** The process or thread of the application. Undefined while it is down. */
  readonly process: VirtualProcess | undefined
  /** The peer whose process the application shares. Undefined for one that roams. */
  readonly home: VirtualPeer | undefined
  /** A client can be opened. */
  readonly ready: boolean
  /** The identities that a client gets for these credentials. @default the same */
  identities?(wanted: Identities): Identities
  open<T>(options: ClientOptions<T>, service?: Service): Promise<Client<T>>
  /** Leaves the peer, which notices after `peerHearsMs`. False if the application has no attachment. */
  move?(peerHearsMs: number): boolean
}
