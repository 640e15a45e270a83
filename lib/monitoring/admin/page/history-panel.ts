/** The earlier values of a znode: what each write changed, and a way back to it. A deleted znode has them too. */
import type { Failure, HistoryRow, HistoryView, StatView, ValueView } from './answers.ts'
import { presentValue, RETRY_MS, read } from './api.ts'
import { showReplacingDialog, versionOf } from './dialog.ts'
import { action, button, type Content, h, onAction, replace, update } from './dom.ts'
import { changesOf } from './value-editor.ts'
import { badge, card, count, failureNote, soft, table, time, typed } from './widgets.ts'

const [SHOWN_FIRST, SHOWN_MAX] = [10, 10_000]

export class HistoryPanel {
  readonly element: HTMLElement
  readonly #path: string
  readonly #title = h('h2', { tabindex: -1 }, 'History')
  readonly #list = h('div', { class: 'history' })
  readonly #alert = h('div', { role: 'alert' })
  readonly #compared = h('div', { class: 'stack' })
  readonly #more = button('Show more', () => this.#showMore(), { class: 'push', hidden: true })
  #rows: readonly HistoryRow[] = []
  #limit = SHOWN_FIRST
  /** The last Stat that the stream has reported. */
  #newest: StatView | 'deleted' | undefined

  constructor(path: string) {
    this.#path = path
    this.element = card(h('div', { class: 'row' }, this.#title, this.#more), this.#alert, this.#list, this.#compared)
    this.element.hidden = true
    const withRow = (act: (index: number) => Promise<void>) => (zxid: string) =>
      this.#attempt(() => act(this.#rows.findIndex(row => row.zxid === zxid)))
    onAction(this.#list, { compare: withRow(at => this.#compare(at)), restore: withRow(at => this.#restore(at)) })
  }

  follow(stat: StatView | 'deleted'): void {
    const idOf = (state: StatView | 'deleted' | undefined) => (typeof state === 'object' ? state.mzxid : state)
    if (idOf(stat) === idOf(this.#newest)) return
    this.#newest = stat
    this.#attempt(() => this.#load())
  }

  #attempt(work: () => Promise<void>): void {
    update(this.#alert)
    work().catch((failure: Failure) => {
      this.element.hidden = false
      update(this.#alert, failureNote(failure))
    })
  }

  async #load(): Promise<void> {
    const wanted = this.#newest
    const view = await read('history', { path: this.#path, limit: `${this.#limit}` }).catch(failure => {
      if (wanted === this.#newest) {
        this.#newest = undefined
        setTimeout(() => this.element.checkVisibility() && this.#newest === undefined && this.follow(wanted!), RETRY_MS)
        update(this.#list)
      }
      throw failure
    })
    if (wanted !== this.#newest) return
    this.#rows = view.rows
    const isAtLimit = view.hasMore && this.#limit === SHOWN_MAX
    this.#more.hidden = !view.hasMore || isAtLimit
    const hasEarlier = view.kept ? view.rows.length > 1 : typeof wanted === 'object' && wanted.version > 0
    this.element.hidden = !hasEarlier
    const rest = isAtLimit && soft(`These are the last ${count(SHOWN_MAX)} changes, the most that a member returns.`)
    update(this.#list, this.#tableOf(view), rest)
  }

  #showMore(): void {
    this.#limit = Math.min(SHOWN_MAX, 5 * this.#limit)
    this.#title.focus()
    this.#attempt(() => this.#load())
  }

  #tableOf({ kept, rows }: HistoryView): Content {
    if (!kept)
      return soft(
        'To see earlier values here, add this path to ',
        typed('VIVARIUM_HISTORY_PATHS'),
        ' or ',
        typed('historyKept'),
        '.',
      )
    const cells = rows.map(({ zxid, time: at, author = '', state }, index) => {
      if (state === undefined) return [badge('bad', 'deleted'), time(at), '', h('bdi', {}, author), '']
      const mayReturn = index > 0 && !state.ephemeral
      const actions = [
        rows[index + 1]?.state !== undefined && action('Changes', 'compare', zxid),
        mayReturn && h('span', { class: 'changes' }, action('Go back', 'restore', zxid)),
      ]
      const version = [`${state.version}`, index === 0 && [' ', badge('good', 'current')]]
      return [version, time(at), typed(state.preview), h('bdi', {}, author), h('div', { class: 'actions' }, actions)]
    })
    return table('Earlier values', ['Version', 'Written', 'Value', 'Author', 'Actions'], cells)
  }

  #valueAt({ zxid }: HistoryRow): Promise<ValueView> {
    return read('value', { path: this.#path, zxid })
  }

  async #compare(index: number): Promise<void> {
    const [row, former] = [this.#rows[index]!, this.#rows[index + 1]!]
    const [before, after] = await Promise.all([this.#valueAt(former), this.#valueAt(row)])
    const title = h('h3', { tabindex: -1 }, `From version ${former.state!.version} to ${row.state!.version}`)
    replace(this.#compared, title, changesOf(before, after))
    title.focus()
  }

  async #restore(index: number): Promise<void> {
    const [path, row] = [this.#path, this.#rows[index]!]
    const { version } = row.state!
    const [present, earlier] = await Promise.all([presentValue(path), this.#valueAt(row)])
    if (!this.element.isConnected) return
    showReplacingDialog(present, {
      path,
      title: [`Go back to version ${version} of `, typed(path), '?'],
      effect(current) {
        const effect = current === undefined ? 'creates the znode again' : `replaces version ${current.version}`
        return [h('p', {}, `This ${effect}, with these changes.`), changesOf(current, earlier)]
      },
      verb: 'Write this value',
      progress: 'Saving…',
      change: current => ({
        name: 'restore',
        parameters: { path, zxid: row.zxid, ...(current && versionOf(current)) },
      }),
      outcome: () => `${path} has the value of version ${version} again.`,
      done: () => {
        replace(this.#compared)
        this.#title.focus()
      },
    })
  }
}
