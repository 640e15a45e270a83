/**
 * The value of a znode as JSON, text, CBOR or hex. It follows the znode, except while it is being edited.
 * A panel with a draft is kept, so the draft is still there after a visit to another screen.
 */
import type { Failure, ValueView } from './answers.ts'
import { RETRY_MS, read } from './api.ts'
import { button, type Content, h, replace, update } from './dom.ts'
import { ValueEditor } from './value-editor.ts'
import { FORMS, type Form, formsOf, fromBase64, hexDump, laidOut, textOf } from './value-forms.ts'
import { announce, card, failureNote, note, size, soft } from './widgets.ts'

const SHOWN_BYTES_MAX = 64 * 1024
const COLOURED_TOKENS_MAX = 20_000

/** CBOR is only shown. It is edited as hex. */
type Shown = Form | 'CBOR'
const CHOICES: readonly Shown[] = [...FORMS, 'CBOR']

const drafts = new Map<string, ValuePanel>()
addEventListener('beforeunload', event => drafts.size > 0 && event.preventDefault())

export function discardDrafts(): void {
  drafts.clear()
}

export function discardDraft(path: string): void {
  drafts.delete(path)
}

export class ValuePanel {
  readonly element: HTMLElement
  readonly #path: string
  readonly #choices = CHOICES.map(form => button(form, () => this.#choose(form)))
  readonly #edit = button('Edit', () => this.#beginEditing(), { class: 'changes' })
  readonly #tools: HTMLElement
  readonly #notice = h('div', { role: 'status' })
  readonly #body = h('div', { class: 'stack' })
  #value: ValueView | undefined
  #chosen: Shown | undefined
  /** The last `mzxid` that the stream has reported. */
  #newest: string | undefined
  #editor: ValueEditor | undefined
  #retry: number | undefined
  #awaitsSaved = false

  static of(path: string): ValuePanel {
    return drafts.get(path) ?? new ValuePanel(path)
  }

  private constructor(path: string) {
    this.#path = path
    const choices = h('div', { class: 'switch', role: 'group', 'aria-label': 'Show as' }, this.#choices)
    const download = button('Download', () => this.#download())
    this.#tools = h('div', { class: 'row push', hidden: true }, choices, download, this.#edit)
    this.element = card(h('div', { class: 'row' }, h('h2', {}, 'Value'), this.#tools), this.#notice, this.#body)
  }

  get isEditing(): boolean {
    return this.#editor !== undefined
  }

  /** That of the value which the panel shows, or with which the draft has begun. */
  get shownMzxid(): string | undefined {
    return this.#value?.mzxid
  }

  follow(mzxid: string): void {
    if (mzxid === this.#newest) return
    this.#newest = mzxid
    clearTimeout(this.#retry)
    if (this.#editor === undefined) void this.#load()
    else if (this.#editor.isOvertakenBy(mzxid))
      update(this.#notice, note('warn', 'Changed meanwhile.', 'This znode was written after you began.'))
  }

  async #load(): Promise<void> {
    const wanted = this.#newest
    clearTimeout(this.#retry)
    try {
      const value = await read('value', { path: this.#path })
      if (wanted !== this.#newest || this.isEditing) return
      this.#value = value
      update(this.#notice)
      this.#draw()
      if (this.#awaitsSaved && document.activeElement === document.body) this.#edit.focus()
      this.#awaitsSaved = false
    } catch (error) {
      if (wanted !== this.#newest || this.isEditing) return
      this.#newest = undefined
      // The earlier value would look current.
      this.#tools.hidden = true
      replace(this.#body)
      update(this.#notice, failureNote(error as Failure))
      this.#retry = setTimeout(() => this.element.checkVisibility() && this.follow(wanted!), RETRY_MS)
    }
  }

  #choose(form: Shown): void {
    this.#chosen = form
    this.#draw()
  }

  #formOf<F extends Shown>(forms: readonly F[]): F {
    return forms.find(form => form === this.#chosen) ?? forms[0]!
  }

  #draw(): void {
    const { base64, cbor } = this.#value!
    const bytes = fromBase64(base64)
    const forms: Shown[] = formsOf(bytes)
    // Short text can be valid CBOR by chance, so only hex comes later.
    if (cbor !== undefined) forms.splice(-1, 0, 'CBOR')
    const form = this.#formOf(forms)
    for (const [index, choice] of this.#choices.entries()) {
      choice.disabled = !forms.includes(CHOICES[index]!)
      choice.setAttribute('aria-pressed', `${CHOICES[index] === form}`)
    }
    this.#tools.hidden = false
    replace(this.#body, bytes.length === 0 ? soft('This znode has no data.') : shown(bytes, form, cbor))
  }

  #beginEditing(): void {
    const value = this.#value!
    clearTimeout(this.#retry)
    this.#editor = new ValueEditor(this.#path, value, this.#formOf(formsOf(fromBase64(value.base64))), {
      reviewing: () => update(this.#notice),
      ended: isSaved => this.#endEditing(isSaved),
    })
    drafts.set(this.#path, this)
    this.#tools.hidden = true
    replace(this.#body, this.#editor.element)
    this.#editor.write()
  }

  #endEditing(isSaved: boolean): void {
    this.#editor = undefined
    drafts.delete(this.#path)
    this.#awaitsSaved = isSaved
    // The tools stay hidden until the read, because Edit would begin with the value from before the save.
    if (isSaved) replace(this.#body, soft('Saved. Reading the value…'))
    else {
      this.#draw()
      this.#edit.focus()
      announce('The draft is discarded.')
    }
    void this.#load()
  }

  #download(): void {
    const href = URL.createObjectURL(new Blob([fromBase64(this.#value!.base64)], { type: 'application/octet-stream' }))
    h('a', { href, download: this.#path.split('/').at(-1) || 'root' }).click()
    URL.revokeObjectURL(href)
  }
}

function shown(bytes: Uint8Array, form: Shown, cbor: string | undefined): Content {
  const isCut = form === 'Hex' && bytes.length > SHOWN_BYTES_MAX
  const text = form === 'Hex' ? hexDump(bytes.subarray(0, SHOWN_BYTES_MAX)) : form === 'CBOR' ? cbor! : textOf(bytes)!
  const attributes = { class: form.toLowerCase(), tabindex: 0, role: 'group', 'aria-label': `Value as ${form}` }
  return [
    h('pre', attributes, form === 'JSON' ? coloured(laidOut(text)) : text),
    isCut && soft(`The first ${size(SHOWN_BYTES_MAX)} of ${size(bytes.length)}. Download has all.`),
  ]
}

function coloured(tokens: readonly string[]): Content {
  if (tokens.length > COLOURED_TOKENS_MAX) return tokens.join('')
  return tokens.map((token, index) => {
    if (token.startsWith('"')) return h('span', { class: tokens[index + 1] === ': ' ? 'key' : 'string' }, token)
    return /^[\w-]/.test(token) ? h('span', { class: 'literal' }, token) : token
  })
}
