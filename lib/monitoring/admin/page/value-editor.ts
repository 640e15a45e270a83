/**
 * Edits a value in two steps: write, then review the difference and save.
 *
 * - A save names the version that the difference was made against, so it never overwrites an unseen change.
 * - After a conflict the draft stays. The operator sees the other client's change, and decides.
 * - After a save without an answer, the next review reads the znode. The editor's own write is no conflict.
 * - The review already asks the instances, so the operator sees their objections beside the difference.
 */
import type { Failure, ValueView } from './answers.ts'
import { type Change, presentValue } from './api.ts'
import { button, type Content, h, replace } from './dom.ts'
import { difference } from './line-difference.ts'
import { type Draft, draftOf, type Form, formsOf, fromBase64, textOf, toBase64 } from './value-forms.ts'
import { count, failureNote, note, parentPath, soft, typed } from './widgets.ts'
import { Writer } from './writer.ts'

const LINES_SHOWN_MAX = 5000

interface EditorEvents {
  reviewing(): void
  ended(isSaved: boolean): void
}

export class ValueEditor {
  readonly element = h('div', { class: 'stack' })
  readonly #path: string
  readonly #form: Form
  readonly #draft: Draft
  readonly #events: EditorEvents
  readonly #field = h('textarea', { rows: 14, spellcheck: 'false', autocapitalize: 'off' })
  readonly #alert = h('div', { role: 'alert' })
  /** The value that the draft started from, and the one that a save replaces. They differ after a conflict. */
  #origin: ValueView
  /** Undefined once another client has deleted the znode. */
  #base: ValueView | undefined
  #isParentGone = false
  #writer: Writer | undefined
  /** The values in base64 that were offered for saving, with their writers. */
  readonly #offered = new Map<Writer, string>()

  constructor(path: string, value: ValueView, form: Form, events: EditorEvents) {
    this.#path = path
    this.#origin = value
    this.#base = value
    this.#form = form
    this.#events = events
    this.#draft = draftOf(fromBase64(value.base64), form)
    this.#field.value = this.#draft.text
  }

  isOvertakenBy(mzxid: string): boolean {
    return !this.#writer?.isBusy && mzxid !== this.#base?.mzxid
  }

  write(): void {
    const label = h('label', {}, `New value as ${this.#form}`, this.#field)
    this.#show(
      label,
      button('Review changes', () => this.#reviewDraft(), { class: 'primary' }),
    )
    this.#field.focus()
  }

  #show(content: Content, ...buttons: Content[]): void {
    const cancel = button('Discard', () => this.#events.ended(false))
    replace(this.#alert)
    replace(this.element, content, this.#alert, h('div', { class: 'row' }, buttons, cancel))
  }

  /** The values whose save may have taken effect. */
  get #inDoubt(): string[] {
    return [...this.#offered].flatMap(([writer, base64]) => (writer.isInDoubt ? base64 : []))
  }

  #reviewDraft(): void {
    if (this.#inDoubt.length === 0) return this.#review()
    this.#reviewPresent().catch((failure: Failure) => replace(this.#alert, failureNote(failure)))
  }

  #review(): void {
    let bytes: Uint8Array
    try {
      bytes = this.#draft.encode(this.#field.value)
    } catch (error) {
      return replace(this.#alert, note('bad', `This is not valid ${this.#form}.`, (error as Error).message))
    }
    const { version, base64 = null } = this.#base ?? {}
    const [origin, base] = [fromBase64(this.#origin.base64), fromBase64(base64)]
    const isConflict = this.#base !== this.#origin
    const isSame = version !== undefined && toBase64(bytes) === (base64 ?? '')
    const [deleted, recreate] = this.#isParentGone
      ? [['has deleted this znode and its parent ', typed(parentPath(this.#path))], 'Create it with its parents']
      : ['has deleted this znode', 'Create it again']
    const theirChange = version === undefined ? deleted : `has written version ${version}`
    const title = isConflict
      ? note('warn', 'Conflict.', 'Another client ', theirChange, '. Your draft is not saved.')
      : h('h3', {}, `Your changes to version ${version}`)
    const theirs = [
      h('h3', {}, 'Their changes'),
      differenceOf(origin, base, this.#form),
      h('h3', {}, 'What overwriting changes'),
    ]
    const verb = !isConflict ? 'Save' : version === undefined ? recreate : `Overwrite version ${version}`
    const { element: answers, button: save } = isSame ? {} : this.#newWriter(toBase64(bytes), verb)
    this.#events.reviewing()
    this.#show(
      [title, isConflict && theirs, differenceOf(base, bytes, this.#form), answers],
      save,
      button('Keep editing', () => this.write()),
    )
    title.tabIndex = -1
    title.focus()
  }

  #newWriter(base64: string, verb: string): Writer {
    const [path, base] = [this.#path, this.#base]
    const change: Change =
      base === undefined
        ? { name: 'create', parameters: { path, ...(this.#isParentGone && { parents: 'true' }) }, base64 }
        : { name: 'set', parameters: { path, version: `${base.version}`, mzxid: base.mzxid }, base64 }
    this.#writer = new Writer(this.element, {
      verb,
      progress: 'Saving…',
      change: () => change,
      outcome: () => `Saved ${path}.`,
      done: () => this.#events.ended(true),
      conflict: () => this.#reviewPresent().then(() => true),
    })
    this.#offered.set(this.#writer, base64)
    void this.#writer.checkAhead()
    return this.#writer
  }

  /** Reviews the draft against the value that the znode has now. */
  async #reviewPresent(): Promise<void> {
    const present = await presentValue(this.#path)
    // A parent that this page may not read exists.
    this.#isParentGone = !present && !(await presentValue(parentPath(this.#path)).catch(() => true))
    if (present?.mzxid !== this.#base?.mzxid) this.#base = present
    if (present !== undefined && this.#inDoubt.includes(present.base64 ?? '')) this.#origin = this.#base!
    this.#review()
  }
}

/** As in the value's panel, decoded CBOR comes after text and before hex. */
export function changesOf(before: ValueView | undefined, after: ValueView | undefined): Content {
  const [old, next] = [fromBase64(before?.base64 ?? null), fromBase64(after?.base64 ?? null)]
  const [oldCbor, nextCbor] = [old.length === 0 ? '' : before?.cbor, next.length === 0 ? '' : after?.cbor]
  const isText = textOf(old) !== undefined && textOf(next) !== undefined
  if (isText || oldCbor === undefined || nextCbor === undefined || oldCbor === nextCbor) return differenceOf(old, next)
  return linesOf(oldCbor, nextCbor)
}

/** In the wanted form if both values have it. Bytes that differ always show a difference. */
function differenceOf(before: Uint8Array, after: Uint8Array, wanted: Form = 'JSON'): Content {
  const forms = formsOf(before).filter(form => formsOf(after).includes(form))
  for (const form of forms.slice(Math.max(0, forms.indexOf(wanted)))) {
    const [old, next] = [draftOf(before, form).text, draftOf(after, form).text]
    if (old !== next) return linesOf(old, next)
  }
  return soft('The values are the same.')
}

function linesOf(before: string, after: string): Content {
  const lines = difference(before, after)
  const drawn = lines.slice(0, LINES_SHOWN_MAX).map(({ kind, text }) => {
    if (kind === 'gap') return h('span', { class: 'soft' }, `  … ${text} unchanged`)
    return kind === 'same'
      ? h('span', {}, `  ${text}`)
      : kind === 'added'
        ? h('ins', {}, `+ ${text}`)
        : h('del', {}, `- ${text}`)
  })
  return [
    h('pre', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Difference' }, drawn),
    lines.length > drawn.length && soft(`${count(lines.length - drawn.length)} more lines are not shown.`),
  ]
}
