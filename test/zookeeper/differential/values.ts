/** The values in the requests of a sequence. There are few names, so that requests conflict, and some are invalid. */
import { digestOf } from '../../../lib/platform/auth/digest.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Acl, AclEntry } from './asked.ts'

export const OPEN: Acl = [[31, 'world', 'anyone']]
const ALICE: AclEntry = [31, 'digest', digestOf('alice:secret')]
const BOB: AclEntry = [1, 'digest', digestOf('bob:secret')]

export class Values {
  readonly #random: SeededRandom
  readonly #root: string
  readonly #names: readonly string[]

  constructor(random: SeededRandom, root: string) {
    this.#random = random
    this.#root = root
    this.#names = ['a', 'b', 'c'].slice(0, 2 + random.below(2))
  }

  path(): string {
    if (this.#random.withProbability(0.02)) return this.#random.pick(['/zookeeper', '/zookeeper/quota', '/'])
    return this.pathOfOurs()
  }

  /** A path at or below the root of this sequence, because other sequences use the rest of the tree. */
  pathOfOurs(): string {
    return this.#random.withProbability(0.06) ? this.#strangePath() : this.plainPath()
  }

  plainPath(): string {
    const random = this.#random
    const depth = random.pick([1, 1, 1, 1, 2, 2, 2, 3])
    return this.#root + Array.from({ length: depth }, () => `/${random.pick(this.#names)}`).join('')
  }

  #strangePath(): string {
    const root = this.#root
    const strange = [
      `${root}/a//b`,
      `${root}/a/`,
      `${root}/none/b`,
      `${root}/.`,
      `${root}/./x`,
      `${root}/..`,
      `${root}/...`,
      `${root}/é`,
      `${root}/\u0001`,
      `${root}/\u0000`,
      `${root}/x\u007f`,
      `${root}/\u009f`,
      `${root}/\u00a0`,
      `${root}/\ud7ff`,
      `${root}/\ue000`,
      `${root}/\uf8ff`,
      `${root}/\uf900`,
      `${root}/\uffef`,
      `${root}/\ufff0`,
      `${root}/\u{1f333}`,
      `${root}/${'long'.repeat(1000)}`,
      `${root}${'/a'.repeat(50)}`,
      '',
      'a',
    ]
    return this.#random.pick(strange)
  }

  data(): string | null {
    return this.#random.pick(['', 'x', 'some data', 'y'.repeat(600), null])
  }

  version(): number {
    return this.#random.pick([-1, -1, -1, -1, -1, -1, -1, -1, 0, 0, 0, 0, 1, 1, 2, 2, -2, -2, 2 ** 31 - 1, -(2 ** 31)])
  }

  /** @param always entries that every generated ACL contains */
  acl(always: readonly AclEntry[]): Acl {
    const random = this.#random
    const entries: AclEntry[] = [
      ALICE,
      [random.pick([1, 2, 4, 8, 16, 15, 0, 255]), 'world', 'anyone'],
      [random.pick([31, 7]), 'auth', ''],
      [31, 'ip', random.pick(['127.0.0.1', '10.0.0.1', '127.0.0.0/8'])],
      BOB,
    ]
    return [...always, ...Array.from({ length: 1 + random.below(4) }, () => random.pick(entries))]
  }

  /** @param always is added to the ACL that is wrong only for a client without a login */
  wrongAcl(always: readonly AclEntry[]): Acl {
    return this.#random.pick<Acl>([
      [],
      [[31, 'world', 'everyone']],
      [[31, 'nobody', 'x']],
      [[31, 'digest', 'without a colon']],
      [[31, 'digest', 'a:b:c']],
      [[31, 'ip', '1.2.3']],
      [[31, 'ip', '1.2.3.4/33']],
      [[31, 'ip', '::ffff:127.0.0.1']],
      [...always, [31, 'auth', '']],
      [[31, null, null]],
      [
        [31, 'world', 'anyone'],
        [31, 'world', 'anyone'],
      ],
    ])
  }
}
