/**
 * Synchronous calls into the peer's thread, on their own message port. The caller blocks until the reply arrives.
 *
 * - The peer's thread never waits for the application's, so the two cannot deadlock.
 * - At most one call is in flight. After a timeout, calls fail at once until the late reply has arrived.
 */
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { ZooKeeperError } from '../../model/errors.ts'
import { pack, unpack } from '../packed.ts'
import type { Answers, Ask } from '../synchronous-reads.ts'
import { silence } from '../thread-reports.ts'
import { paced } from './paced-port.ts'

export interface CallChannel {
  readonly port: MessagePort
  /** One shared number: IDLE, CALLING or ENDED. */
  readonly state: Int32Array
}

const [IDLE, CALLING, ENDED] = [0, 1, 2]
const WAIT_MS_MAX = 5000

export function askOver({ port, state }: CallChannel, waitMs = WAIT_MS_MAX): Ask {
  const failure = (): ZooKeeperError =>
    Atomics.load(state, 0) === ENDED ? new ZooKeeperError('CLOSED', "the peer's thread has ended") : silence(waitMs)
  return (name, ...given) => {
    if (Atomics.compareExchange(state, 0, IDLE, CALLING) !== IDLE) throw failure()
    // Drops a late reply.
    receiveMessageOnPort(port)
    // A path that is not a string matches no znode, and may not be cloneable.
    port.postMessage([name, given.map(path => (typeof path === 'string' ? path : ''))])
    // The notification for the previous call may arrive late, so wait again after each wake-up.
    while (Atomics.wait(state, 0, CALLING, waitMs) === 'ok');
    const answer = receiveMessageOnPort(port)?.message
    if (answer === undefined) throw failure()
    if ('error' in answer) throw unpack(answer.error)
    return answer.value
  }
}

export function answerOver({ port, state }: CallChannel, answers: Partial<Answers>): void {
  paced(port).on('message', call => {
    const [name, given] = call as [keyof Answers, readonly string[]]
    try {
      const value = Reflect.apply(answers[name]!, answers, given)
      // Its caller waits for the end of this thread.
      if (name === 'exit') return
      port.postMessage({ value })
    } catch (error) {
      port.postMessage({ error: pack(error) })
    }
    Atomics.compareExchange(state, 0, CALLING, IDLE)
    Atomics.notify(state, 0)
  })
}

/** The caller of `exit` gets it when this thread has ended. Its event loop would deliver no line of the log. */
export function answerExit({ port }: CallChannel, warning: string | undefined): void {
  port.postMessage({ value: warning })
}

/** Either side calls it when the peer's thread ends. */
export function closeCalls({ port, state }: CallChannel): void {
  Atomics.store(state, 0, ENDED)
  Atomics.notify(state, 0)
  port.close()
}
