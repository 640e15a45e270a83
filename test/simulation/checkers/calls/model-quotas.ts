/**
 * Quotas written from the documentation, over the znodes of model-tree.ts.
 * After every change, the statistics of the deepest path with limits are written again.
 * It shares no code with lib/core/tree/quotas.ts, and reads and writes the texts by regular expressions.
 */

const ROOT = '/zookeeper/quota'
const encoder = new TextEncoder()
const decoder = new TextDecoder()

type Data = Uint8Array | null | undefined
type Znodes = ReadonlyMap<string, { readonly data: Data }>

export class ModelQuotas {
  readonly #znodes: () => Znodes
  readonly #write: (path: string, data: Uint8Array, at: number) => void

  constructor(znodes: () => Znodes, write: (path: string, data: Uint8Array, at: number) => void) {
    this.#znodes = znodes
    this.#write = write
  }

  /** New statistics begin with a count of the path and everything below it. */
  created(path: string, at: number): void {
    const [, root] = /^\/zookeeper\/quota(\/.+)\/zookeeper_stats$/.exec(path) ?? []
    if (root === undefined) return
    const inside = [...this.#znodes()].filter(([each]) => each === root || each.startsWith(`${root}/`))
    const bytes = inside.reduce((sum, [, { data }]) => sum + (data?.length ?? 0), 0)
    this.#write(path, encoder.encode(`count=${inside.length},bytes=${bytes}`), at)
  }

  add(path: string, count: number, bytes: number, at: number): void {
    const [quota] = this.#above(path).filter(each => this.#znodes().has(`${ROOT}${each}/zookeeper_limits`))
    const statistics = `${ROOT}${quota}/zookeeper_stats`
    const znode = this.#znodes().get(statistics)
    if (znode === undefined) return
    const text = textOf(znode.data)
    const further = text.split(/[,;]/).filter(pair => /^\w+=-?\d+/.test(pair) && !/^(count|bytes)=/.test(pair))
    const tail =
      further.length === 0
        ? ''
        : `=;${further
            .map(pair => pair.replace(/=$/, ''))
            .sort()
            .join(';')}`
    const numbers = `count=${numberOf(text, 'count') + count},bytes=${numberOf(text, 'bytes') + bytes}`
    this.#write(statistics, encoder.encode(numbers + tail), at)
  }

  /** Whether any combination of the limits and statistics that `states` returns forbids the write. */
  mayForbid(path: string, count: number, bytes: number, states: (path: string) => readonly Data[]): boolean {
    for (const quota of this.#above(path)) {
      for (const limits of states(`${ROOT}${quota}/zookeeper_limits`).map(textOf)) {
        const [countMost, bytesMost] = [numberOf(limits, 'countHardLimit'), numberOf(limits, 'byteHardLimit')]
        for (const used of states(`${ROOT}${quota}/zookeeper_stats`).map(textOf)) {
          if (count > 0 && countMost >= 0 && numberOf(used, 'count') + count > countMost) return true
          if (bytesMost >= 0 && numberOf(used, 'bytes') + bytes > bytesMost) return true
        }
      }
    }
    return false
  }

  /** The path and its parents, the deepest first. */
  #above(path: string): string[] {
    const names = path.split('/').slice(1)
    return names.map((_, index) => `/${names.slice(0, names.length - index).join('/')}`)
  }
}

function textOf(data: Data): string {
  return decoder.decode(data ?? new Uint8Array(0))
}

function numberOf(text: string, name: string): number {
  return Number(new RegExp(`(?:^|[,;])${name}=(-?\\d+)`).exec(text)?.[1] ?? -1)
}
