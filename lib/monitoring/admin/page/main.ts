/**
 * The script of the admin page: shows the screen that the URL names, and feeds it from the live stream.
 * A paused or hidden page holds no stream, since a browser has only six connections for one server.
 */
import type { Failure } from './answers.js'
import { hasToken, keepToken, listen, takeTokenFromLink } from './api.js'
import { electionsScreen } from './elections-screen.js'
import { Frame, showSignIn } from './frame.js'
import { locksScreen, sessionsScreen, watchesScreen } from './list-screen.js'
import { membersScreen } from './members-screen.js'
import { currentRoute, type Screen, type Update } from './route.js'
import { treeScreen } from './tree-screen.js'

const screens = new Map<string, readonly [title: string, make: () => Screen]>([
  ['members', ['Members', membersScreen]],
  ['tree', ['Tree', treeScreen]],
  ['sessions', ['Sessions', sessionsScreen]],
  ['watches', ['Watches', watchesScreen]],
  ['locks', ['Locks', locksScreen]],
  ['elections', ['Elections', electionsScreen]],
])
const titles = new Map([...screens].map(([name, [title]]) => [name, title]))

let frame: Frame | undefined
let shown: { readonly key: string; readonly screen: Screen } | undefined
let stopListening: (() => void) | undefined
let isPaused = false

function navigate(): void {
  takeTokenFromLink()
  if (!hasToken()) return document.querySelector('.sign-in') === null ? signOut(false) : undefined
  frame ??= new Frame(togglePause, () => signOut(false))
  const route = currentRoute()
  const name = screens.has(route.name) ? route.name : 'members'
  const key = `${name} ${route.query.get('path') ?? '/'}`
  if (shown?.key !== key) {
    const isFirst = shown === undefined
    shown = { key, screen: screens.get(name)![1]() }
    frame.showScreen(shown.screen.element, name, titles)
    if (!isFirst) frame.focus()
  }
  shown.screen.go?.(route.query)
  isPaused = false
  connect()
}

function connect(): void {
  stopListening?.()
  if (frame === undefined || shown === undefined) return
  if (isPaused) return frame.showLiveness('Paused')
  if (document.hidden) return
  const [around, { screen }] = [frame, shown]
  around.clearFailures()
  const parameters = { path: '/', ...Object.fromEntries(currentRoute().query), view: screen.views.join() }
  stopListening = listen(parameters, {
    event(name, view) {
      const { failure } = view as { readonly failure?: Failure }
      around.showLiveness('Live')
      around.showFailure('live', undefined)
      around.showFailure(name, failure)
      if (failure !== undefined) return screen.fail?.(name, failure)
      const update = { name, view } as Update
      if (update.name === 'ensemble') around.showEnsemble(update.view)
      screen.show(update)
    },
    lost(failure) {
      if (failure.code === 'BAD_TOKEN') return signOut(true)
      around.showLiveness('Out of date')
      around.showFailure('live', failure)
    },
  })
}

function togglePause(): void {
  isPaused = !isPaused
  connect()
}

function signOut(wasRefused: boolean): void {
  stopListening?.()
  keepToken(undefined)
  frame = undefined
  shown = undefined
  showSignIn(wasRefused, token => {
    keepToken(token)
    navigate()
  })
}

addEventListener('hashchange', navigate)
document.addEventListener('visibilitychange', connect)
document.addEventListener('keydown', event => {
  const filter = document.querySelector<HTMLElement>('input[type=search]')
  if (event.key !== '/' || filter === null || (event.target as Element).matches('input, textarea, select')) return
  event.preventDefault()
  filter.focus()
})
navigate()
