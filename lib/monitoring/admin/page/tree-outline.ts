/**
 * The unfolding tree, with the keys of the tree pattern of WAI-ARIA.
 *
 * - There is one outline for the page's lifetime, so it keeps its branches and its scroll position.
 * - The server sends one page of children for each open branch, so a large branch costs the browser no more.
 */
import type { BranchRow, BranchView, OpenBranch } from './answers.ts'
import { type Content, h, update } from './dom.ts'
import { hrefOf } from './route.ts'
import { childPath, count, parentPath, typed } from './widgets.ts'

/** Past these limits the branch that was opened first closes. The branches travel in a URL. */
const OPEN_MAX = 40
const OPEN_CHARACTERS_MAX = 6000
const INDENTED_MAX = 16

interface Item {
  /** The path of a znode. For a row that turns the page, the branch and the direction. */
  readonly key: string
  readonly parent: string | undefined
  readonly level: number
  readonly label: Content
  readonly isBranch?: boolean
  readonly position?: readonly [index: number, total: number]
  /** The offset that this row turns its branch to. */
  readonly offset?: number
}

export class TreeOutline {
  readonly element = h('div', { class: 'card outline', role: 'tree', 'aria-label': 'Znodes' })
  readonly #changed: () => void
  /** The position of each open branch, the oldest first. */
  readonly #open = new Map<string, OpenBranch[1]>([['/', 0]])
  #branches = new Map<string, BranchView>()
  #items: readonly Item[] = []
  #selected = '/'
  /** The row that the keyboard is at. */
  #active = '/'
  #isRevealed = true
  #scrollTop = 0

  /** @param changed called when the user has changed `open`. */
  constructor(changed: () => void) {
    this.#changed = changed
    this.element.addEventListener('click', event => this.#clicked(event))
    this.element.addEventListener('keydown', event => this.#pressed(event))
    this.element.addEventListener('scroll', () => {
      this.#scrollTop = this.element.scrollTop
    })
  }

  /** The branches in sight, as the parameter `open`. */
  get open(): string {
    const isInSight = (path: string): boolean => this.#open.has(path) && (path === '/' || isInSight(parentPath(path)))
    return JSON.stringify([...this.#open].filter(([path]) => isInSight(path)))
  }

  /** Opens the way to a znode, each branch at the page that has the next step. */
  select(path: string): void {
    for (let at = path; at !== '/'; at = parentPath(at)) {
      const [parent, name] = [parentPath(at), at.slice(at.lastIndexOf('/') + 1)]
      const known = this.#branches.get(parent)
      this.#unfold(parent, known?.rows.some(row => row.name === name) ? known.offset : name)
    }
    this.#selected = path
    this.#active = path
    this.#isRevealed = false
    // A browser forgets the position while another screen is shown.
    this.element.scrollTop = this.#scrollTop
    this.#draw()
  }

  show(branches: readonly BranchView[]): void {
    this.#branches = new Map(branches.map(branch => [branch.path, branch]))
    for (const { path, offset } of branches) if (this.#open.has(path)) this.#open.set(path, offset)
    this.#draw()
  }

  #unfold(path: string, position: OpenBranch[1]): void {
    this.#open.delete(path)
    this.#open.set(path, position)
    const isFull = () =>
      this.#open.size > OPEN_MAX || encodeURIComponent(JSON.stringify([...this.#open])).length > OPEN_CHARACTERS_MAX
    const isOnTheWay = (branch: string) => branch === '/' || `${path}/`.startsWith(`${branch}/`)
    const others = [...this.#open.keys()].filter(branch => !isOnTheWay(branch))
    for (const branch of [...others, path]) if (branch !== '/' && isFull()) this.#open.delete(branch)
  }

  *#itemsBelow(parent: string, level: number): Generator<Item> {
    const branch = this.#open.has(parent) ? this.#branches.get(parent) : undefined
    if (branch === undefined) return
    const { rows, offset, pageSize, total } = branch
    const after = total - offset - rows.length
    if (offset > 0)
      yield { key: `<${parent}`, parent, level, label: `${count(offset)} before…`, offset: offset - pageSize }
    for (const [index, row] of rows.entries()) {
      const key = childPath(parent, row.name)
      const isBranch = (row.children ?? 0) > 0
      yield { key, parent, level, label: labelOf(row), isBranch, position: [offset + index + 1, total] }
      if (isBranch) yield* this.#itemsBelow(key, level + 1)
    }
    if (after > 0) yield { key: `>${parent}`, parent, level, label: `${count(after)} more…`, offset: offset + pageSize }
  }

  #draw(): void {
    const hadFocus = this.element.contains(document.activeElement)
    const before = this.#items.findIndex(({ key }) => key === this.#active)
    const root = { key: '/', parent: undefined, level: 1, label: typed('/'), isBranch: true }
    this.#items = [root, ...this.#itemsBelow('/', 2)]
    // If the keyboard's row is gone, the row in its place takes over.
    const found = this.#items.findIndex(({ key }) => key === this.#active)
    const active = found >= 0 ? found : Math.max(0, Math.min(before, this.#items.length - 1))
    if (hadFocus) this.#active = this.#items[active]!.key
    update(
      this.element,
      this.#items.map((item, index) => this.#rowOf(item, index === active)),
    )
    if (hadFocus) this.#rowAt(active)?.focus({ preventScroll: true })
    if (!this.#isRevealed) this.#reveal()
  }

  /** Scrolls the outline, and not the window, to the selected row. */
  #reveal(): void {
    const row = this.#rowAt(this.#items.findIndex(({ key }) => key === this.#selected))
    if (row === undefined) return
    this.#isRevealed = true
    const { scrollTop, clientHeight } = this.element
    if (row.offsetTop < scrollTop || row.offsetTop + row.offsetHeight > scrollTop + clientHeight)
      this.element.scrollTop = row.offsetTop - clientHeight / 2
  }

  #rowAt(index: number): HTMLElement | undefined {
    return this.element.children[index] as HTMLElement | undefined
  }

  #rowOf({ key, level, label, isBranch, position, offset }: Item, isActive: boolean): Content {
    const attributes = {
      ...{ role: 'treeitem', tabindex: isActive ? 0 : -1, class: offset !== undefined && 'soft' },
      href: offset === undefined ? hrefOf('tree', { path: key }) : location.hash,
      ...{ 'aria-level': level, 'aria-posinset': position?.[0], 'aria-setsize': position?.[1] },
      ...{ 'aria-selected': `${key === this.#selected}`, 'aria-expanded': isBranch && `${this.#open.has(key)}` },
    }
    const guides = Array.from({ length: Math.min(level - 1, INDENTED_MAX) }, () => h('span', { class: 'guide' }))
    return h('a', attributes, guides, h('span', { class: 'twisty' }), label)
  }

  #clicked(event: MouseEvent): void {
    const target = event.target as Element
    const item = this.#items[[...this.element.children].indexOf(target.closest('a')!)]
    if (item === undefined || event.ctrlKey || event.metaKey || event.shiftKey) return
    this.#active = item.key
    const isToggle = item.isBranch && (target.matches('.twisty') || item.key === this.#selected)
    if (isToggle || item.offset !== undefined) event.preventDefault()
    if (item.offset !== undefined) this.#turn(item.parent!, item.offset)
    else if (isToggle) this.#turn(item.key, this.#open.has(item.key) ? undefined : 0)
    // The link selects the znode, and the stream follows the new route.
    else if (item.isBranch && !this.#open.has(item.key)) this.#unfold(item.key, 0)
  }

  #pressed(event: KeyboardEvent): void {
    const at = [...this.element.children].indexOf(event.target as Element)
    const item = this.#items[at]
    if (item === undefined || event.altKey || event.ctrlKey || event.metaKey) return
    const isOpen = item.isBranch && this.#open.has(item.key)
    const keys = new Map<string, () => void>([
      ['ArrowDown', () => this.#moveTo(at + 1)],
      ['ArrowUp', () => this.#moveTo(at - 1)],
      ['Home', () => this.#moveTo(0)],
      ['End', () => this.#moveTo(this.#items.length - 1)],
      ['ArrowRight', () => (isOpen ? this.#moveTo(at + 1) : item.isBranch && this.#turn(item.key, 0))],
      [
        'ArrowLeft',
        () => (isOpen ? this.#turn(item.key) : this.#moveTo(this.#items.findIndex(({ key }) => key === item.parent))),
      ],
    ])
    if (!keys.has(event.key)) return
    event.preventDefault()
    this.#active = item.key
    keys.get(event.key)!()
  }

  #moveTo(index: number): void {
    if (this.#items[index] === undefined) return
    this.#active = this.#items[index].key
    this.#rowAt(index)!.focus()
    this.#draw()
  }

  /** Opens a branch at an offset. Without one, closes it. */
  #turn(path: string, offset?: number): void {
    if (offset === undefined) this.#open.delete(path)
    else this.#unfold(path, offset)
    this.#draw()
    this.#changed()
  }
}

function labelOf({ name, key = name, children, owner }: BranchRow): Content {
  const annotation =
    children === undefined ? 'no access' : owner !== undefined ? 'ephemeral' : children > 0 && count(children)
  const spoken =
    annotation && children ? h('span', { class: 'spoken' }, children === 1 ? ' child' : ' children') : undefined
  return [typed(key), annotation && h('span', { class: 'annotation' }, ' ', annotation, spoken)]
}
