/** Puts the question of one query to the consumers of this peer, and applies the ACLs to its candidate (W18). */
import type { Replica } from '../../core/replica.ts'
import type { Access } from '../../core/tree/access.ts'
import type { CandidateZnode, ConsumerAnswer, ConsumerState, Question } from '../../model/messages/consumers.ts'
import { type Identities, Permission } from '../../model/tree/acl.ts'
import { isWithin, parentOf } from '../../model/tree/path.ts'

/** The characters of all keys in one member's list, which must fit into a frame. */
const KEYS_LENGTH_MAX = 192 * 1024

/** Puts a question to one consumer. Returns its answer if that has arrived. */
type Ask = (question: Question) => ConsumerAnswer | undefined

export class QuestionRound {
  readonly #tree: Replica['tree']
  readonly #access: Access
  readonly #question: Question
  #keysLength = 0

  constructor({ tree }: Replica, access: Access, question: Question) {
    this.#tree = tree
    this.#access = access
    this.#question = question
  }

  /** Whether these identities could make the change. */
  isWritableBy(identities: Identities): boolean {
    return this.#question.candidate.every(({ path, data }) => {
      if (data === null) return path !== '/' && this.#permits(parentOf(path), identities, Permission.DELETE)
      return this.#permits(path, identities, this.#tree.has(path) ? Permission.WRITE : Permission.CREATE)
    })
  }

  stateOf(state: ConsumerState, identities: Identities, ask: Ask): ConsumerState {
    if (this.#question.candidate.length === 0) return state.kind === 'settings' ? this.#withKeys(state, ask) : state
    const followed = this.#question.candidate.filter(({ path }) => isWithin(path, state.path))
    const mayRead = (znode: CandidateZnode) => this.#mayRead(znode.path, state.path, identities)
    const candidate = followed.filter(mayRead)
    const hidden = followed.find(znode => !mayRead(znode))?.path
    const unreadable = hidden === undefined ? [] : [{ kind: 'unreadable', name: hidden, at: hidden } as const]
    if (candidate.length === 0) return { ...state, question: 'answered', findings: unreadable }
    // A replica that is behind may have an outdated ACL, and a copy that is behind outdated values.
    const answer = state.isCurrent ? ask({ id: this.#question.id, candidate }) : undefined
    if (answer === undefined) return { ...state, question: 'open' }
    return { ...state, question: 'answered', findings: [...answer.findings, ...unreadable], types: answer.types }
  }

  #withKeys(state: ConsumerState, ask: Ask): ConsumerState {
    const answer = ask(this.#question)
    if (answer === undefined) return { ...state, question: 'open' }
    const { keys = [], keysTotal, inputKeys, revision } = answer
    this.#keysLength += JSON.stringify([keys, inputKeys]).length
    const lists = this.#keysLength > KEYS_LENGTH_MAX ? { keys: [] } : { keys, inputKeys }
    return { ...state, question: 'answered', ...lists, keysTotal, revision }
  }

  /** A new znode is open to all. A consumer finds it only if it may list the parent, or follows the znode itself. */
  #mayRead(path: string, root: string, identities: Identities): boolean {
    return !isWithin(this.#existing(path), root) || this.#permits(path, identities, Permission.READ)
  }

  #permits(path: string, identities: Identities, permission: number): boolean {
    return this.#access.permits(this.#tree.get(this.#existing(path))!.acl, identities, permission)
  }

  /** The znode, or its nearest ancestor that exists. */
  #existing(path: string): string {
    let found = path
    while (!this.#tree.has(found)) found = parentOf(found)
    return found
  }
}
