/**
 * The script of the admin page: shows the screen that the URL names, and feeds it from the live stream.
 * A paused or hidden page holds no stream, since a browser has only six connections for one server.
 */

import type { InspectedWork } from '../../../model/messages/inspection.ts'
import type { Failure } from './answers.ts'
import { hasToken, keepToken, listen, takeTokenFromLink } from './api.ts'
import { closeDialogs } from './dialog.ts'
import { guardingClicks } from './dom.ts'
import { electionsScreen } from './elections-screen.ts'
import { Frame, showSignIn } from './frame.ts'
import { queuesOrListScreen } from './item-screens.ts'
import { sessionsScreen, watchesScreen } from './list-screen.ts'
import { overviewScreen, problemsIn } from './overview-screen.ts'
import { limitsScreen, locksScreen, schedulesScreen, servicesScreen } from './recipe-screens.ts'
import { currentRoute, hrefOf, type Screen, type Update } from './route.ts'
import { settingsScreen } from './settings-screen.ts'
import { treeScreen } from './tree-screen.ts'
import { discardDrafts } from './value-panel.ts'
import { refreshTimes } from './widgets.ts'

const screens = new Map<string, readonly [title: string, make: () => Screen]>([
  ['members', ['Overview', overviewScreen]],
  ['services', ['Services', servicesScreen]],
  ['settings', ['Settings', settingsScreen]],
  ['locks', ['Leaders and locks', locksScreen]],
  ['schedules', ['Schedules', schedulesScreen]],
  ['queues', ['Queues', queuesOrListScreen]],
  ['limits', ['Rate limits', limitsScreen]],
  ['tree', ['Tree', keptTree]],
  ['sessions', ['Sessions', sessionsScreen]],
  ['watches', ['Watches', watchesScreen]],
  ['elections', ['Elections', electionsScreen]],
])

/** The tree keeps its place while another screen is shown, and its tab leads back there. */
let tree: Screen | undefined
let treeHref = hrefOf('tree')
let frame: Frame | undefined
let shown: { readonly key: string; readonly screen: Screen } | undefined
let stopListening: (() => void) | undefined
let isPaused = false

function keptTree(): Screen {
  tree ??= treeScreen(resume)
  return tree
}

function navigate(): void {
  takeTokenFromLink()
  if (!hasToken()) return document.querySelector('.sign-in') === null ? signOut(false) : undefined
  frame ??= new Frame(togglePause, () => signOut(false))
  const route = currentRoute()
  const name = screens.has(route.name) ? route.name : 'members'
  const key = name === 'tree' ? name : `${name} ${route.query.get('path')} ${route.query.get('status')}`
  if (name === 'tree') treeHref = location.hash
  const hrefFor = (each: string) => (each === 'tree' ? treeHref : hrefOf(each))
  frame.showTabs([...screens].map(([each, [title]]) => ({ title, href: hrefFor(each), isCurrent: each === name })))
  const before = shown
  if (shown?.key !== key) {
    const [title, make] = screens.get(name)!
    shown = { key, screen: make() }
    frame.showScreen(shown.screen.element, title)
  }
  shown.screen.go?.(route.query)
  if (before !== undefined && before !== shown) frame.focus()
  resume()
}

function resume(): void {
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
  const ofRoute = Object.fromEntries(currentRoute().query)
  const parameters = {
    path: '/',
    ...ofRoute,
    ...screen.parameters?.(),
    view: [...new Set([...screen.views, 'work'])].join(),
  }
  stopListening = listen(parameters, {
    event: (name, view) =>
      guardingClicks(() => {
        const { failure } = view as { readonly failure?: Failure }
        around.showLiveness('Live')
        around.showFailure('live', undefined)
        if (name === 'work')
          around.showWorkProblems(failure === undefined ? problemsIn(view as InspectedWork) : undefined)
        if (name === 'work' && !screen.views.includes(name)) return
        const isShownByScreen = failure !== undefined && screen.fail?.(name, failure) === true
        around.showFailure(name, isShownByScreen ? undefined : failure)
        if (failure !== undefined) return
        const update = { name, view } as Update
        if (update.name === 'ensemble') around.showEnsemble(update.view)
        screen.show(update)
      }),
    lost(failure) {
      if (failure.code === 'BAD_TOKEN') return signOut(true)
      screen.lost?.()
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
  // A server that restarts may have a new token. The operator then signs in again, and wants the draft.
  if (!wasRefused) discardDrafts()
  frame = undefined
  shown = undefined
  tree = undefined
  showSignIn(wasRefused, token => {
    keepToken(token)
    navigate()
  })
}

addEventListener('hashchange', ({ oldURL, newURL }) => {
  // A filter changes the URL a moment after the typing.
  const placeOf = (url: string) => url.replace(/[?&](?:filter|offset)=[^&]*/g, '')
  if (placeOf(oldURL) !== placeOf(newURL)) closeDialogs()
  navigate()
})
document.addEventListener('visibilitychange', connect)
setInterval(() => document.body.classList.contains('live') && refreshTimes(), 1000)
document.addEventListener('keydown', event => {
  const filter = [...document.querySelectorAll<HTMLElement>('.finder input')].findLast(each => each.checkVisibility())
  if (event.key !== '/' || filter === undefined || (event.target as Element).matches('input, textarea, select')) return
  event.preventDefault()
  filter.focus()
})
navigate()
