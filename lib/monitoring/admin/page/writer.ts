/**
 * The one way in which a control of the page writes: its button, its progress and its outcome.
 *
 * - The instances check the change. After an objection only a second button, "… anyway", writes it.
 * - While a change is in flight, the controls around it are disabled, because nothing can call it back.
 * - A change without an answer is sent again under the same id, for which the server gives the first outcome.
 * - The operator learns which holds: the change is made, it is made but not stored yet, it is not made, or it may be.
 * - After a conflict, the button takes only another change: one against the present state, or with other fields.
 * - A change that has done less than the operator has confirmed ends with a warning, and is never called a success.
 */
import type { Verdict } from '../../../model/messages/consumers.ts'
import type { Changed, Failure } from './answers.ts'
import { type Change, check, RETRY_MS, send } from './api.ts'
import { button, type Content, h, replace } from './dom.ts'
import { announce, count, failureNote, note, soft, typed } from './widgets.ts'

const ATTEMPTS = 2
const CONFLICTS = ['BAD_VERSION', 'NO_NODE', 'NODE_EXISTS', 'AMBIGUOUS']

export interface Write {
  /** The label of the button. It is read again after a conflict and after each input. */
  readonly verb: string
  /** Such as "Saving…". */
  readonly progress: string
  /** The change as the fields have it now. */
  change(): Change
  /** What a screen reader says after a success. With a `limit`, the rest of "5 of 5 …", such as "deleted". */
  outcome(changed: Changed): string
  done(changed: Changed): void
  /** Offers another change, such as one that replaces the newer value. If it has none, the failure is shown. */
  conflict?(failure: Failure): Promise<boolean>
  /** What to show in place of this failure's code and message, if anything. */
  explain?(failure: Failure): Content
}

export class Writer {
  /** Shows the progress, the answers of the instances, and a failure. */
  readonly element = h('div', { class: 'stack', role: 'status', tabindex: -1 })
  readonly button: HTMLButtonElement
  isBusy = false
  readonly #scope: HTMLElement
  readonly #write: Write
  readonly #beforeDone: (() => void) | undefined
  readonly #anyway: HTMLButtonElement
  /** The change that the instances have accepted or objected to, or that has met a conflict, as JSON. */
  #checked: { readonly change: string; readonly hasPassed: boolean } | undefined
  #hasSent = false
  /** The change that may have taken effect, as JSON, and its id. */
  #inDoubt: { readonly change: string; readonly id: string } | undefined

  /** @param scope contains the controls that must wait for the outcome. In a form, the button submits it. */
  constructor(scope: HTMLElement, write: Write, beforeDone?: () => void) {
    this.#scope = scope
    this.#beforeDone = beforeDone
    this.#write = write
    const isForm = scope instanceof HTMLFormElement
    this.button = h('button', { class: 'primary' }, write.verb)
    this.button.addEventListener('click', event => {
      // By the second click of a double click, the button may stand for a version that the operator has not seen.
      if (event.detail > 1) event.preventDefault()
      else if (!isForm) void this.submit()
    })
    // At the other end of the row, it gets no click that was meant for the first button.
    this.#anyway = button('', () => this.submit(true), { class: isForm ? 'first' : 'push' })
    if (isForm) scope.addEventListener('input', () => this.#forgetCheck())
  }

  /** Whether the last change may have taken effect. */
  get isInDoubt(): boolean {
    return this.#inDoubt !== undefined
  }

  /** Asks the instances about a new value before the operator decides. */
  async checkAhead(): Promise<void> {
    const change = this.#write.change()
    replace(this.element, soft('Asking the instances that follow this znode…'))
    const verdict = await check(change.parameters.path, change.base64 ?? '')
    if (!this.#hasSent) this.#showVerdict(change, verdict)
  }

  /** Never rejects. */
  async submit(isAnyway = false): Promise<void> {
    const change = this.#write.change()
    const checked = this.#checked?.change === JSON.stringify(change) ? this.#checked : undefined
    if (this.isBusy || (checked?.hasPassed === false && !isAnyway)) return
    const controls = [...this.#scope.querySelectorAll<HTMLButtonElement>(':is(button, input, textarea):enabled')]
    const setBusy = (isBusy: boolean): void => {
      this.isBusy = isBusy
      for (const control of controls) control.disabled = isBusy
    }
    this.#hasSent = true
    announce('')
    replace(this.element, soft(this.#write.progress))
    this.element.focus()
    setBusy(true)
    try {
      const { changed, isRepeated } = await this.#send(change, checked?.hasPassed)
      const { outcome, isWhole } = this.#outcomeOf(change, changed, isRepeated)
      if (!isWhole) await showWarning(outcome, undefined)
      // An attempt without an answer may have written.
      if (changed.warning !== undefined && (changed.count !== 0 || isRepeated)) await showUnstored(changed.warning)
      if (changed.unconfirmed !== undefined) await showUnconfirmed(changed.unconfirmed)
      setBusy(false)
      replace(this.element)
      this.#beforeDone?.()
      this.#write.done(changed)
      // An open dialog would hide it from screen readers.
      announce(outcome)
    } catch (error) {
      await this.#showFailure(change, error as Failure)
      setBusy(false)
    }
  }

  #outcomeOf({ parameters: { limit } }: Change, changed: Changed, isRepeated: boolean) {
    const [wanted, words] = [Number(limit ?? 1), this.#write.outcome(changed)]
    const isWhole = (changed.count ?? wanted) >= wanted
    if (limit === undefined) return { isWhole, outcome: isWhole ? words : 'This change had been made already.' }
    const others = `; the others have changed${isRepeated ? ', maybe by the attempt that got no answer' : ''}`
    return { isWhole, outcome: `${count(changed.count)} of ${count(wanted)} ${words}${isWhole ? '' : others}.` }
  }

  /** @param hasPassed undefined if the instances have not checked the change */
  async #send(change: Change, hasPassed: boolean | undefined): Promise<{ changed: Changed; isRepeated: boolean }> {
    const text = JSON.stringify(change)
    if (this.#inDoubt?.change !== text) this.#inDoubt = undefined
    // `randomUUID` needs a secure context.
    const id = this.#inDoubt?.id ?? crypto.getRandomValues(new Uint32Array(4)).join('-')
    for (let attempt = 1; ; attempt++) {
      try {
        const checked = hasPassed !== undefined && { [hasPassed ? 'checked' : 'anyway']: 'true' }
        const flags = { ...checked, ...(this.isInDoubt && { again: 'true' }) }
        const changed = await send(change, { attempt: id, ...flags })
        const isRepeated = this.isInDoubt
        this.#inDoubt = undefined
        return { changed, isRepeated }
      } catch (error) {
        if (!(error as Failure).isInDoubt) throw error
        this.#inDoubt = { change: text, id }
        // If the server itself is in doubt, it has already waited for the ensemble.
        if (attempt === ATTEMPTS || !/^(?:NO_ANSWER|HTTP )/.test((error as Failure).code)) throw error
        await new Promise(resolve => setTimeout(resolve, RETRY_MS))
      }
    }
  }

  /** It says first whether the change is made, and then why not. */
  async #showFailure(change: Change, failure: Failure): Promise<void> {
    const show = (shown: Failure) =>
      replace(this.element, h('div', { role: 'alert' }, this.#write.explain?.(shown) || failureNote(shown)))
    if (failure.verdict !== undefined) this.#showVerdict(change, failure.verdict)
    else if (!CONFLICTS.includes(failure.code)) show(failure)
    else await this.#showConflict(change, failure, show).catch(show)
    const outcome = failure.isInDoubt
      ? note('warn', 'The change may have taken effect.', 'It is safe to try it again.')
      : this.isInDoubt
        ? note('warn', 'This attempt has changed nothing.', 'The one before may have taken effect.')
        : h('p', {}, h('strong', {}, 'The change is not made.'))
    this.element.prepend(outcome)
  }

  async #showConflict(change: Change, failure: Failure, show: (failure: Failure) => void): Promise<void> {
    const hasOffer = await this.#write.conflict?.(failure)
    this.#forgetCheck()
    if (hasOffer) return replace(this.element)
    show(failure)
    this.#hold(change)
  }

  /** The button no longer sends this change. */
  #hold(change: Change): void {
    this.#checked = { change: JSON.stringify(change), hasPassed: false }
    this.button.setAttribute('aria-disabled', 'true')
    this.button.classList.remove('primary')
  }

  #showVerdict(change: Change, { refusals, unanswered, unused, warnings }: Verdict): void {
    const lines = (all: readonly string[]) => all.map(line => h('div', {}, typed(line)))
    const unchecked = [...unanswered, ...unused]
    const hasPassed = refusals.length + unchecked.length === 0
    const content: Content = [
      hasPassed && soft('No instance refuses this value.'),
      refusals.length > 0 && note('bad', 'Refused.', 'New instances may not start after this change.', lines(refusals)),
      unchecked.length > 0 && note('warn', 'Not checked.', lines(unchecked)),
      warnings.map(line => soft(typed(line))),
    ]
    replace(this.element, content)
    this.#checked = { change: JSON.stringify(change), hasPassed }
    if (hasPassed) return
    this.#anyway.textContent = `${this.#write.verb} anyway`
    this.button.parentElement?.append(this.#anyway)
    this.#hold(change)
  }

  #forgetCheck(): void {
    this.#checked = undefined
    this.#anyway.remove()
    this.button.textContent = this.#write.verb
    this.button.removeAttribute('aria-disabled')
    this.button.classList.add('primary')
  }
}

function showUnstored(why: string): Promise<void> {
  const title = 'The change is made, but the store does not have it yet.'
  return showWarning(title, ['It is in effect, and is stored as soon as the store answers.', soft('Details: ', why)])
}

function showUnconfirmed(lines: readonly string[]): Promise<void> {
  const shown = lines.map(line => h('div', {}, typed(line)))
  return showWarning('The change is made, but not every instance has confirmed it.', shown)
}

/** Resolves when the operator has closed it. */
export async function showWarning(title: string, text: Content): Promise<void> {
  const close = button('Close', () => dialog.close(), { class: 'push' })
  const content = h('div', { class: 'stack' }, note('warn', title, text), h('div', { class: 'row' }, close))
  const dialog: HTMLDialogElement = h('dialog', { class: 'card', role: 'alertdialog', 'aria-label': title }, content)
  document.body.append(dialog)
  dialog.showModal()
  await new Promise(resolve => dialog.addEventListener('close', resolve))
  dialog.remove()
}
