/**
 * Both ends of the relay for the lock that proves the end of this process to a store's fleet.
 * The application's thread holds it. Its leases stay valid when the peer's thread dies, until it learns of that.
 */
import { reasonIn } from '../model/errors.ts'
import type { OwnLock } from '../store/process-locks.ts'
import type { ApplicationMailbox, PeerMailbox } from './mailbox.ts'

/** Takes the lock at once, while the peer's thread loads. The caller closes it when that thread has ended. */
export function serveLock(mailbox: ApplicationMailbox, lock: OwnLock): void {
  const holdLock = () =>
    lock.hold().then(
      process => mailbox.send({ kind: 'lockHeld', process }),
      error => mailbox.send({ kind: 'lockFailed', why: reasonIn(error) }),
    )
  mailbox.on({ holdLock })
  void holdLock()
  void lock.ownEnd?.found.then(() => mailbox.send({ kind: 'ownEndFound' }))
}

/** Call it before the first message after `open` is handled. At most one request is in flight. */
export function relayedLock(mailbox: PeerMailbox): OwnLock {
  const nextAnswer = () =>
    new Promise<string>((resolve, reject) =>
      mailbox.on({ lockHeld: ({ process }) => resolve(process), lockFailed: ({ why }) => reject(new Error(why)) }),
    )
  let answer: Promise<string> | undefined = nextAnswer()
  answer.catch(() => {}) // the first call of `hold` gets the error
  return {
    hold() {
      if (answer === undefined) mailbox.send({ kind: 'holdLock' })
      answer ??= nextAnswer()
      return answer.finally(() => {
        answer = undefined
      })
    },
    // The application's thread asks for its leases itself.
    ownEnd: { isFound: () => false, found: new Promise(resolve => mailbox.on({ ownEndFound: () => resolve() })) },
    close: async () => {},
  }
}
