/** A screen with a heading, a filter, and a part for each of its views. */
import type { Answers } from './answers.js'
import { type Content, h, update } from './dom.js'
import type { Screen } from './route.js'
import { filterField, heading } from './widgets.js'

export function listScreen(title: string, filter: string, parts: Parts): Screen {
  const field = filterField(filter)
  const views = Object.keys(parts) as (keyof Parts)[]
  const sections = new Map(views.map(name => [name as string, h('div', { class: 'stack' })]))
  const top = h('div', { class: 'row' }, heading(title), h('span', { class: 'push' }), field.element)
  return {
    element: h('div', { class: 'stack' }, top, [...sections.values()]),
    views,
    go: field.go,
    show({ name, view }) {
      const draw = parts[name] as ((view: object) => Content) | undefined
      if (draw !== undefined) update(sections.get(name)!, draw(view))
    },
    fail: name => sections.get(name)?.replaceChildren(),
  }
}

type Parts = { readonly [Name in keyof Answers]?: (view: Answers[Name]) => Content }
