/** The instances that follow each path as settings, flags or a mirror, and what they make of it. */
import type { ConsumerRow, SettingKey } from '../../../model/messages/consumers.ts'
import type { Answers } from './answers.ts'
import { showFirstSettingsDialog } from './dialog.ts'
import { action, type Content, h, onAction } from './dom.ts'
import { listScreen } from './list-screen.ts'
import type { Screen } from './route.ts'
import { badge, card, NONE, pathLink, remainder, soft, type Tone, table, typed } from './widgets.ts'

const HEADINGS = ['Service', 'Instance', 'Release', 'Version', 'State', 'Notes']
const tones: Record<ConsumerRow['state'], Tone> = {
  applied: 'good',
  refused: 'bad',
  'no access': 'bad',
  behind: 'warn',
  'no answer': 'warn',
  'left out': 'warn',
}

export function settingsScreen(): Screen {
  const screen = listScreen('Settings', 'Filter by path, service or instance', { settings })
  onAction(screen.element, { create: showFirstSettingsDialog })
  return screen
}

function settings(list: Answers['settings']): Content {
  const cards = [...new Set(list.rows.map(({ path }) => path))].map(path => {
    const title = path ?? 'Instances without an answer'
    const rows = list.rows.filter(row => row.path === path)
    return card(
      h('h2', {}, path === undefined ? title : pathLink(path)),
      path !== undefined && list.missing.includes(path) && firstValueOffer(path),
      table(title, HEADINGS, rows.map(cellsOf)),
      keysOf(rows),
    )
  })
  return [cards, remainder(list, 'No instance follows such a path with settings, flags or a mirror.')]
}

function firstValueOffer(path: string): Content {
  const offer = h('span', { class: 'push changes' }, action('Set a first value', 'create', path))
  return h('div', { class: 'row' }, soft('This znode does not exist, so the defaults and variables apply.'), offer)
}

function cellsOf({ service, instance, release, version, state, notes }: ConsumerRow): Content[] {
  const texts = [service, instance, release, version].map(text => typed(text ?? NONE))
  return [...texts, badge(tones[state], state), notes.map(note => h('div', {}, typed(note)))]
}

/** Instances with the same keys, types and sources share a table, so one that differs stands out. */
function keysOf(rows: readonly ConsumerRow[]): Content {
  const groups = new Map<string, ConsumerRow[]>()
  for (const row of rows.filter(({ keys }) => keys !== undefined)) {
    const id = JSON.stringify([row.service, row.keys, row.keysTotal])
    groups.set(id, [...(groups.get(id) ?? []), row])
  }
  return [...groups.values()].map(group => {
    const { service, keys = [], keysTotal = 0 } = group[0]!
    const title = `Keys of ${service ?? 'the settings'} at ${group.map(({ instance }) => instance).join(', ')}`
    const cells = keys.map(key => [typed(key.name), key.type, sourceOf(key)])
    return h(
      'div',
      { class: 'stack keys' },
      h('h3', {}, typed(title)),
      keys.length > 0 && withRowHeaders(table(title, ['Key', 'Type', 'Source'], cells)),
      remainder({ rows: keys, total: keysTotal, partial: false }, 'These settings have no keys.'),
    )
  })
}

/** A screen reader then names the key with its type and its source. */
function withRowHeaders(element: HTMLElement): HTMLElement {
  for (const cell of element.querySelectorAll('td:first-child'))
    cell.replaceWith(h('th', { scope: 'row' }, [...cell.childNodes]))
  return element
}

function sourceOf({ from, at, variable }: SettingKey): Content {
  if (at !== undefined) return ['znode ', pathLink(at)]
  return variable === undefined ? from : ['variable ', typed(variable)]
}
