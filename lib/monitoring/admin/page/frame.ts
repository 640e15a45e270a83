/** The frame around every screen: the ensemble's state, the tabs, the theme, and whether the page is live. */
import type { EnsembleView, Failure } from './answers.ts'
import { button, form, h, replace, update } from './dom.ts'
import { announce, announcer, badge, card, failureNote, heading, soft, time, typed } from './widgets.ts'

const THEME_KEY = 'vivarium theme'
/** The name of an ensemble that was given none. */
const DEFAULT_NAME = 'vivarium'
const verdicts = {
  healthy: ['good', 'Healthy'],
  unread: ['plain', 'Serving'],
  degraded: ['warn', 'Needs attention'],
  down: ['bad', 'Not serving'],
} as const

interface Tab {
  readonly title: string
  readonly href: string
  readonly isCurrent: boolean
}

export class Frame {
  readonly #pause: HTMLButtonElement
  readonly #state = h('div', { class: 'row' })
  readonly #liveness = h('span', {})
  readonly #tabs = h('nav', { class: 'bar', 'aria-label': 'Screens' })
  readonly #failures = h('div', { class: 'stack', role: 'alert' })
  readonly #screen = h('div', {})
  readonly #failed = new Map<string, Failure>()
  readonly #stale = h('div', {})
  #ensemble: EnsembleView | undefined
  /** Undefined while queues and schedules are not read. */
  #workProblems: number | undefined
  #said: string | undefined

  constructor(togglePause: () => void, signOut: () => void) {
    this.#pause = button('Pause', togglePause)
    const brand = h(
      'span',
      { class: 'brand' },
      h('img', { src: '-/icon.svg', alt: '', width: 26 }),
      h('span', {}, 'vivarium'),
    )
    const tools = [this.#liveness, this.#pause, themeChoice(), button('Sign out', signOut)]
    const top = h('div', { class: 'bar top' }, brand, this.#state, h('div', { class: 'row push' }, tools))
    const skip = button('Skip to content', () => this.focus(), { class: 'skip' })
    const main = h('main', { class: 'stack' }, this.#failures, this.#stale, this.#screen, announcer)
    replace(document.body, h('header', {}, skip, top, this.#tabs), main)
  }

  showScreen(element: HTMLElement, title: string): void {
    replace(this.#screen, element)
    document.title = `${title} · vivarium`
  }

  showTabs(tabs: readonly Tab[]): void {
    const link = ({ title, href, isCurrent }: Tab) => h('a', { href, 'aria-current': isCurrent && 'page' }, title)
    update(this.#tabs, tabs.map(link))
    // On a phone, the tabs are one row that scrolls.
    const { offsetLeft, offsetWidth } = this.#tabs.querySelector<HTMLElement>('[aria-current]')!
    this.#tabs.scrollLeft = offsetLeft - (this.#tabs.clientWidth - offsetWidth) / 2
  }

  focus(): void {
    this.#screen.querySelector('h1')?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }

  showEnsemble(ensemble: EnsembleView): void {
    this.#ensemble = ensemble
    this.showFailure('store', ensemble.store)
    this.#drawState()
  }

  /** The problems of queues and schedules count as they do in the overview. They outlast a read that fails. */
  showWorkProblems(count: number | undefined): void {
    this.#workProblems = count ?? (this.#workProblems || undefined)
    this.#drawState()
  }

  #drawState(): void {
    if (this.#ensemble === undefined) return
    const { name, verdict, leader, readOnly } = this.#ensemble
    const ofWork = this.#workProblems === undefined ? 'unread' : this.#workProblems > 0 ? 'degraded' : 'healthy'
    const [tone, words] = verdicts[verdict === 'healthy' ? ofWork : verdict]
    const named = name !== undefined && name !== DEFAULT_NAME && typed(name)
    update(this.#state, named, badge(tone, words), readOnly && badge('plain', 'Read-only'))
    document.body.classList.toggle('read-only', readOnly)
    if (verdict === 'healthy' && ofWork === 'unread') return
    const said = `${words}. ${leader === undefined ? 'No leader is known' : `${leader} leads`}.`
    if (this.#said !== undefined && this.#said !== said) announce(said)
    this.#said = said
  }

  showLiveness(state: 'Live' | 'Paused' | 'Out of date'): void {
    update(this.#liveness, badge(state === 'Live' ? 'info' : state === 'Paused' ? 'plain' : 'bad', state))
    document.body.classList.toggle('live', state === 'Live')
    this.#pause.textContent = state === 'Paused' ? 'Resume' : 'Pause'
    this.#screen.classList.toggle('stale', state !== 'Live')
    if (state === 'Live') return update(this.#stale)
    if (!this.#stale.hasChildNodes())
      update(this.#stale, soft('This screen has not been updated since ', time(Date.now()), '.'))
    // Without a connection, the last verdict would mislead.
    this.#ensemble = undefined
    update(this.#state, badge('plain', 'State unknown'))
  }

  /**
   * Each cause is shown once, so a failure that quotes the store's is left out.
   * @param failure undefined if `about` works again.
   */
  showFailure(about: string, failure: Failure | undefined): void {
    if (failure === undefined) this.#failed.delete(about)
    else this.#failed.set(about, failure)
    const store = this.#failed.get('store')
    const shown = [...this.#failed.values()].filter(
      each => !store || each === store || !each.message.includes(store.message),
    )
    const different = new Map(shown.map(each => [each.message, each]))
    update(this.#failures, [...different.values()].map(failureNote))
  }

  clearFailures(): void {
    this.#failed.clear()
    update(this.#failures)
  }
}

export function showSignIn(isAgain: boolean, signIn: (token: string) => void): void {
  const input = h('input', { type: 'password', required: true, autocomplete: 'off' })
  const fields = form(
    () => signIn(input.value.trim()),
    { class: 'stack' },
    isAgain && h('div', { role: 'alert' }, failureNote({ code: 'BAD_TOKEN', message: 'The token is wrong.' })),
    h('label', {}, 'Token', input),
    h('button', { class: 'primary' }, 'Sign in'),
  )
  const help = soft('Enter the token of adminHandler(), or open the link that vivarium admin has printed.')
  replace(document.body, h('main', {}, h('div', { class: 'sign-in' }, card(heading('vivarium'), help, fields))))
  document.title = 'Sign in · vivarium'
  input.focus()
}

function themeChoice(): HTMLElement {
  const options = ['System', 'Light', 'Dark'].map(name => h('option', { value: name.toLowerCase() }, name))
  const choice = h('select', { 'aria-label': 'Theme' }, options)
  const apply = () => document.documentElement.setAttribute('data-theme', choice.value)
  choice.value = localStorage.getItem(THEME_KEY) ?? 'system'
  choice.addEventListener('change', () => {
    localStorage.setItem(THEME_KEY, choice.value)
    apply()
  })
  apply()
  return choice
}
