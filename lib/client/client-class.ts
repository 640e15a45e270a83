/**
 * The class `Client` as a value, for `instanceof` and as a token for dependency injection.
 * Importing it loads neither the client's code nor RxJS. The real class extends it.
 */
import { knownClass, type MemberKind } from '../platform/known-class.js'
import type { Client as LoadedClient } from './client.js'

const members: Readonly<Record<keyof LoadedClient, MemberKind>> = {
  create: 'method',
  get: 'method',
  exists: 'method',
  set: 'method',
  update: 'method',
  delete: 'method',
  getChildren: 'method',
  getEphemerals: 'method',
  countDescendants: 'method',
  whoAmI: 'method',
  multi: 'method',
  transact: 'method',
  multiRead: 'method',
  walk: 'method',
  history: 'method',
  getAt: 'method',
  diff: 'method',
  restoreAt: 'method',
  getAcl: 'method',
  setAcl: 'method',
  addAuth: 'method',
  sync: 'method',
  reconfigure: 'method',
  memberList: 'method',
  memberList$: 'method',
  data$: 'method',
  exists$: 'method',
  children$: 'method',
  subtree$: 'method',
  events$: 'method',
  mirror: 'method',
  changes$: 'method',
  at: 'method',
  withCodec: 'method',
  chroot: 'method',
  state$: 'getter',
  session$: 'getter',
  session: 'getter',
  close: 'method',
  [Symbol.asyncDispose]: 'method',
}

export const ClientClass = knownClass('Client', members)

export type Client<T = Uint8Array> = LoadedClient<T>
export const Client = ClientClass as unknown as typeof LoadedClient
