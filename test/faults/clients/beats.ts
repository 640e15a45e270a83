/**
 * Beats are numbered writes that every stream has to show. Beat 7 sets /beat to 7, and makes /beat/7 its only child.
 * Only a client that has authenticated may read them.
 */
import { combineLatest, concatMap, from, map, merge, type Observable, of, switchMap } from 'rxjs'
import { op } from '../../../lib/client/calls/transaction.ts'
import type { Client } from '../../../lib/client/client.ts'
import { json } from '../../../lib/client/values/codec.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import { Permission } from '../../../lib/model/tree/acl.ts'

const BEAT = '/beat'
const acl = [{ scheme: 'auth', id: '', perms: Permission.ALL }]

/** The codes of a call that a fault has hit. */
export const LOSSES: readonly string[] = ['CONNECTION_LOSS', 'SESSION_EXPIRED', 'SESSION_MOVED']

/** Resolves with whether the beat is written. Safe to repeat. */
export async function writeBeat(zk: Client<number>, beat: number): Promise<boolean> {
  const steps =
    beat === 0
      ? [op.create(BEAT, beat, { acl })]
      : [op.set(BEAT, beat, { version: beat - 1 }), op.delete(`${BEAT}/${beat - 1}`)]
  try {
    await zk.multi([...steps, op.create(`${BEAT}/${beat}`, beat, { acl })])
    return true
  } catch (error) {
    if (hasCode(error, 'BAD_VERSION') || hasCode(error, 'NODE_EXISTS')) return true
    if (LOSSES.includes((error as { code: string }).code)) return false
    throw error
  }
}

/** The beat that each kind of stream shows. Undefined while the stream is stale. */
export function beatStreams(zk: Client<number>): Readonly<Record<string, Observable<number | undefined>>> {
  return {
    data$: zk.data$(BEAT).pipe(map(now => (now.stale || !now.exists ? undefined : now.value))),
    exists$: zk.exists$(BEAT).pipe(map(now => (now.stale || !now.exists ? undefined : now.stat.version))),
    children$: zk.children$(BEAT).pipe(map(now => (now.stale || !now.exists ? undefined : Number(now.children[0])))),
    subtree$: zk
      .subtree$(BEAT)
      .pipe(map(({ stale, znodes }) => (stale || znodes.size !== 2 ? undefined : znodes.get(BEAT)?.value))),
    mirror: from(zk.mirror(BEAT, { codec: json, wait: false })).pipe(
      switchMap(mirror => combineLatest([mirror.state$, mirror.snapshot$])),
      map(([state, now]) => (state === 'live' && now.size === 1 ? Number([...now.keys()][0]) : undefined)),
    ),
    // Reads after each event and each gap, as an application has to.
    events$: merge(zk.events$(BEAT), of('begin')).pipe(
      concatMap(() => zk.get(BEAT).catch(() => undefined)),
      map(found => found?.value),
    ),
  }
}
