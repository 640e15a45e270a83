/** The public `start`. Its first call loads the implementation, and of that only what the environment asks for. */
import { openPeer } from './peer.js'
import { callerOf, rethrowWithCallers } from './platform/caller.js'
import type { StartOptions } from './start/start-options.js'
import type { StartedClient } from './start/started-client.js'

/**
 * Gives a client of the ensemble that the environment names. docs/reference/options.md has all variables.
 * - Nothing set: a lone peer, in memory. With `VIVARIUM_DATA_DIR` it keeps its data.
 * - `VIVARIUM_JOIN`, `VIVARIUM_SECRET_FILE` and `VIVARIUM_DATA_DIR`: a member, with autopilot.
 * - `VIVARIUM_CONNECT`: a client of a remote ensemble.
 *
 * The client has the codec `json`, and renews its session. The ensemble gets one second to answer. Then the call
 * resolves without it: settings have their last or default values, calls wait, and `health()` says why.
 *
 * Further calls in this process give the same client until it is closed, also after a hot reload. They can add `wait`,
 * `stopOnSignal` and `codec`; the other options of the first call stay. Other variables give another client.
 *
 * @example const zk = await start()
 * @example const zk = await start({ wait: true, stopOnSignal: true, peer: { thread: true } })
 * @throws BAD_OPTIONS (with all that is wrong in the options or the variables), ABORTED, AUTH_FAILED, the codes of
 * `Peer.open`; with `wait` also CONNECTION_LOSS
 */
// biome-ignore lint/suspicious/noExplicitAny: the type of the codec json
export async function start<T = any>(options: StartOptions<T> = {}): Promise<StartedClient<T>> {
  const opener = callerOf(new Error())
  const { takeInstance } = await import('./start/instance.js')
  return takeInstance(options, (given, waiting) => openPeer(given, opener, waiting)).catch(rethrowWithCallers)
}
