/**
 * Edits a value in two steps: write, then review the difference and save.
 *
 * - A save names the version that the difference was made against, so it never overwrites an unseen change.
 * - After a conflict the draft stays. The operator sees the other client's change, and decides.
 * - The review asks the instances. A value that fails their check is saved only after the operator has seen why.
 */
import type { Verdict } from '../../../model/messages/consumers.js'
import type { Failure, ValueView } from './answers.js'
import { change, check, read } from './api.js'
import { button, type Content, h, replace } from './dom.js'
import { difference } from './line-difference.js'
import { type Draft, draftOf, type Form, formsOf, fromBase64, toBase64 } from './value-forms.js'
import { count, failureNote, note, soft, typed } from './widgets.js'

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
  readonly #origin: ValueView
  #base: ValueView
  #isSaving = false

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
    return !this.#isSaving && mzxid !== this.#base.mzxid
  }

  write(): void {
    const label = h('label', {}, `New value as ${this.#form}`, this.#field)
    this.#show(
      label,
      button('Review changes', () => this.#review(), { class: 'primary' }),
    )
    this.#field.focus()
  }

  #show(content: Content, ...buttons: Content[]): void {
    const cancel = button('Discard', () => this.#events.ended(false))
    replace(this.#alert)
    replace(this.element, content, this.#alert, h('div', { class: 'row' }, buttons, cancel))
  }

  #review(): void {
    let bytes: Uint8Array
    try {
      bytes = this.#draft.encode(this.#field.value)
    } catch (error) {
      return replace(this.#alert, note('bad', `This is not valid ${this.#form}.`, (error as Error).message))
    }
    const { version, base64 } = this.#base
    const [origin, base] = [fromBase64(this.#origin.base64), fromBase64(base64)]
    const isConflict = this.#base !== this.#origin
    const isSame = toBase64(bytes) === (base64 ?? '')
    const title = isConflict
      ? note('warn', 'Conflict.', `Another client has written version ${version}. Your draft is not saved.`)
      : h('h3', {}, `Your changes to version ${version}`)
    const theirs = [
      h('h3', {}, 'Their changes'),
      differenceOf(origin, base, this.#form),
      h('h3', {}, 'What overwriting changes'),
    ]
    const { answers, save } = isSame ? {} : this.#checked(bytes, isConflict ? `Overwrite version ${version}` : 'Save')
    this.#events.reviewing()
    this.#show(
      [title, isConflict && theirs, differenceOf(base, bytes, this.#form), answers],
      save,
      button('Keep editing', () => this.write()),
    )
    title.tabIndex = -1
    title.focus()
  }

  /** Begins the check. A click before its end saves only if the value passes, and the review is still shown. */
  #checked(bytes: Uint8Array, verb: string): { answers?: HTMLElement; save?: HTMLElement } {
    const answers = h('div', { class: 'stack', role: 'status' }, soft('Asking the instances that follow this znode…'))
    const hasPassed = check(this.#path, toBase64(bytes)).then(verdict => {
      const objections = objectionsOf(verdict)
      const isPassed = objections.length === 0
      replace(
        answers,
        isPassed ? soft('No instance refuses this value.') : objections,
        verdict.warnings.map(line => soft(typed(line))),
      )
      if (isPassed) return true
      const anyway = button(`${verb} anyway`, () => this.#save(bytes), { class: 'push' })
      // The other end of the row keeps a click that was meant for the first button from saving.
      save.parentElement?.append(anyway)
      save.setAttribute('aria-disabled', 'true')
      save.classList.remove('primary')
      return false
    })
    const save: HTMLElement = button(verb, async () => (await hasPassed) && save.isConnected && this.#save(bytes), {
      class: 'primary',
    })
    return { answers, save }
  }

  async #save(bytes: Uint8Array): Promise<void> {
    if (this.#isSaving) return
    const [path, { version, mzxid }] = [this.#path, this.#base]
    this.#isSaving = true
    try {
      await change('set', { path, version: `${version}`, mzxid }, toBase64(bytes))
      this.#events.ended(true)
    } catch (error) {
      await this.#refused(error as Failure).catch(failure => replace(this.#alert, failureNote(failure)))
    } finally {
      this.#isSaving = false
    }
  }

  async #refused(failure: Failure): Promise<void> {
    if (failure.code !== 'BAD_VERSION') throw failure
    this.#base = await read('value', { path: this.#path })
    this.#review()
  }
}

function objectionsOf({ refusals, unanswered, unused }: Verdict): Content[] {
  const lines = (all: readonly string[]) => all.map(line => h('div', {}, typed(line)))
  const unchecked = [...unanswered, ...unused]
  return [
    refusals.length > 0 && note('bad', 'Refused.', 'New instances may not start with this value.', lines(refusals)),
    unchecked.length > 0 && note('warn', 'Not checked.', lines(unchecked)),
  ].filter(each => each !== false)
}

/** In the wanted form if both values have it. Bytes that differ always show a difference. */
export function differenceOf(before: Uint8Array, after: Uint8Array, wanted: Form = 'JSON'): Content {
  const forms = formsOf(before).filter(form => formsOf(after).includes(form))
  for (const form of forms.slice(Math.max(0, forms.indexOf(wanted)))) {
    const [old, next] = [draftOf(before, form).text, draftOf(after, form).text]
    if (old !== next) return linesOf(old, next)
  }
  return soft('The values are the same.')
}

export function linesOf(before: string, after: string): Content {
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
