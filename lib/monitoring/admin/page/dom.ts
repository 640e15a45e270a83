/** Creates and updates elements. A string always becomes a text node, so no content can become markup. */

export type Content = Node | string | undefined | false | readonly Content[]
export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>

/** @example h('a', { href: '#/tree' }, 'Tree') */
export function h<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, attributes: Attributes, ...content: Content[]) {
  return filled(document.createElement(tag), attributes, content)
}

export function svg(tag: string, attributes: Attributes, ...content: Content[]): SVGElement {
  return filled(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, content)
}

export function button(label: string, act: () => unknown, attributes: Attributes = {}): HTMLButtonElement {
  const element = h('button', { type: 'button', ...attributes }, label)
  element.addEventListener('click', act)
  return element
}

/**
 * A button for content that `update` changes. `onAction` on an ancestor handles it.
 * @param subject identifies its row, such as a path or an id. Never a position.
 */
export function action(label: string, name: string, subject: string): HTMLButtonElement {
  return h('button', { type: 'button', 'data-action': name, 'data-subject': subject }, label)
}

export function onAction(parent: HTMLElement, actions: Readonly<Record<string, (subject: string) => void>>): void {
  parent.addEventListener('click', event => {
    const pressed = (event.target as Element).closest('button')
    const { action: name, subject } = pressed?.dataset ?? {}
    if (name === undefined) return
    // The pointer may have aimed at the row that was here before, also in the second click of a double click.
    const isAimed = event.detail === 0 || (event.detail === 1 && pressed!.getAnimations().length === 0)
    if (isAimed) actions[name]!(subject!)
  })
}

/** About the time in which a person notices a change, and stops a click. */
const SETTLE_MS = 500

/** Runs a live update. An `action` that takes the place of another row's fades in, and takes no click meanwhile. */
export function guardingClicks(change: () => void): void {
  const places = () =>
    [...document.querySelectorAll<HTMLElement>('[data-subject]')].map(element => {
      const { top, bottom } = element.getBoundingClientRect()
      return { element, subject: element.getAttribute('data-subject'), top, bottom }
    })
  const before = places()
  change()
  for (const { element, subject, top, bottom } of places())
    if (before.some(old => old.subject !== subject && old.top < bottom && top < old.bottom))
      element.animate({ opacity: [0.2, 1] }, SETTLE_MS)
}

export function form(submit: () => unknown, attributes: Attributes, ...content: Content[]): HTMLFormElement {
  const element = h('form', attributes, ...content)
  element.addEventListener('submit', event => {
    event.preventDefault()
    submit()
  })
  return element
}

export function replace(parent: Element, ...content: Content[]): void {
  parent.replaceChildren(...nodesOf(content))
}

/**
 * Changes only what differs, so that focus, selection and scrolling survive a live update.
 * An element that stays keeps its listeners. So the content may have links and actions, but no listeners.
 * A link or an action is never reused for another target. The focus follows it to its new row, or ends with it.
 */
export function update(parent: Element, ...content: Content[]): void {
  const focused = document.activeElement
  patch(parent, nodesOf(content))
  if (focused === null || focused.isConnected || !focused.matches(CONTROLS)) return
  const same = [...parent.querySelectorAll<HTMLElement>(CONTROLS)].find(
    each => identityOf(each) === identityOf(focused),
  )
  same?.focus({ preventScroll: true })
}

const CONTROLS = 'a, [data-action]'

function identityOf(node: Node): string {
  if (!(node instanceof HTMLElement)) return node.nodeName
  return [node.nodeName, ...['href', 'data-action', 'data-subject'].map(name => node.getAttribute(name))].join(' ')
}

function patch(parent: Element, nodes: readonly Node[]): void {
  const present = [...parent.childNodes]
  for (const [index, node] of nodes.entries()) {
    const old = present[index]
    if (old === undefined) parent.appendChild(node)
    else if (identityOf(old) !== identityOf(node)) old.replaceWith(node)
    else if (old instanceof Element && node instanceof Element) adopt(old, node)
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue
  }
  for (const old of present.slice(nodes.length)) old.remove()
}

function adopt(old: Element, model: Element): void {
  for (const name of old.getAttributeNames()) if (!model.hasAttribute(name)) old.removeAttribute(name)
  for (const { name, value } of model.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  patch(old, [...model.childNodes])
}

function filled<E extends Element>(element: E, attributes: Attributes, content: Content): E {
  for (const [name, value] of Object.entries(attributes))
    if (name === 'title' && typeof value === 'string') element.setAttribute(name, visible(value))
    else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? '' : `${value}`)
  for (const node of nodesOf(content)) element.append(node)
  return element
}

/** Escapes Unicode's direction controls, with which one name or value can look like another. */
function visible(text: string): string {
  return text.replace(/\p{Bidi_Control}/gu, control => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

function nodesOf(content: Content): Node[] {
  if (content === undefined || content === false) return []
  if (typeof content === 'string') return [document.createTextNode(visible(content))]
  return content instanceof Node ? [content] : content.flatMap(nodesOf)
}
