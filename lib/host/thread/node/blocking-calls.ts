/**
 * Synchronous calls into the peer's thread, on a message port of their own: the caller sleeps until the answer is there.
 *
 * - The peer's thread never waits for the application's, so the two cannot deadlock.
 * - One call is open at most. After a timeout, calls fail at once until the late answer has come.
 */
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { ZooKeeperError } from '../../../model/errors.js'
import { pack, unpack } from '../packed.js'
import type { Answers, Ask } from '../synchronous-reads.js'
import { paced } from './paced-port.js'

export interface CallLine {
  readonly port: MessagePort
  /** One shared number: IDLE, ASKED or ENDED. */
  readonly state: Int32Array
}

const [IDLE, ASKED, ENDED] = [0, 1, 2]
const WAIT_MS_MAX = 5000

export function askOver({ port, state }: CallLine, waitMs = WAIT_MS_MAX): Ask {
  const failure = (): ZooKeeperError =>
    Atomics.load(state, 0) === ENDED
      ? new ZooKeeperError('CLOSED', "the peer's thread has ended")
      : new ZooKeeperError('OPERATION_TIMEOUT', `the peer's thread has not answered within ${waitMs} ms`)
  return (name, ...given) => {
    if (Atomics.compareExchange(state, 0, IDLE, ASKED) !== IDLE) throw failure()
    // Drops a late answer.
    receiveMessageOnPort(port)
    // What is not a string names no znode, and may have no clone.
    port.postMessage([name, name === 'inspect' ? given : given.map(path => (typeof path === 'string' ? path : ''))])
    // The wake-up for the call before may come only now.
    while (Atomics.wait(state, 0, ASKED, waitMs) === 'ok');
    const answer = receiveMessageOnPort(port)?.message
    if (answer === undefined) throw failure()
    if ('error' in answer) throw unpack(answer.error)
    return answer.value
  }
}

export function answerOver({ port, state }: CallLine, answers: Partial<Answers>): void {
  paced(port).on('message', call => {
    const [name, given] = call as [keyof Answers, readonly string[]]
    try {
      port.postMessage({ value: Reflect.apply(answers[name]!, answers, given) })
    } catch (error) {
      port.postMessage({ error: pack(error) })
    }
    Atomics.compareExchange(state, 0, ASKED, IDLE)
    Atomics.notify(state, 0)
  })
}

/** Either side calls it when the peer's thread ends. */
export function hangUp({ port, state }: CallLine): void {
  Atomics.store(state, 0, ENDED)
  Atomics.notify(state, 0)
  port.close()
}
