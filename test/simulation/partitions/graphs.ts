/** Which peers reach each other in a partial partition. A graph is written as its links: '12 23' is a chain. */

export type Link = readonly [number, number]

export class Graph {
  readonly ids: readonly number[]
  readonly links: readonly Link[]

  constructor(size: number, links: readonly Link[]) {
    this.ids = Array.from({ length: size }, (_, index) => index + 1)
    this.links = links
  }

  static parse(size: number, text: string): Graph {
    const links = text.split(' ').map((link): Link => [Number(link[0]), Number(link[1])])
    return new Graph(size, links)
  }

  /** The pairs without a link. */
  get cuts(): Link[] {
    return pairsOf(this.ids).filter(([a, b]) => !this.reachedBy(a).includes(b))
  }

  /** This peer and its neighbours. */
  reachedBy(id: number): number[] {
    return [id, ...this.links.flatMap(([a, b]) => (a === id ? [b] : b === id ? [a] : []))]
  }

  /** The same shape with other ids: peer 1 becomes `ids[0]`. */
  renamed(ids: readonly number[]): Graph {
    const links = this.links.map(([a, b]): Link => [ids[a - 1]!, ids[b - 1]!])
    return new Graph(this.ids.length, links)
  }

  toString(): string {
    const links = this.links.map(link => link.toSorted().join(''))
    return links.sort().join(' ')
  }
}

function pairsOf(ids: readonly number[]): Link[] {
  return ids.flatMap(b => ids.filter(a => a < b).map((a): Link => [a, b]))
}

export function permutations(ids: readonly number[]): number[][] {
  if (ids.length === 0) return [[]]
  return ids.flatMap(first => permutations(ids.filter(id => id !== first)).map(rest => [first, ...rest]))
}

/** 8 graphs of three peers, and 1,024 of five. */
export function allGraphs(size: number): Graph[] {
  const pairs = pairsOf(new Graph(size, []).ids)
  const linksOf = (bits: number) => pairs.filter((_, index) => bits & (1 << index))
  return Array.from({ length: 2 ** pairs.length }, (_, bits) => new Graph(size, linksOf(bits)))
}

/**
 * One graph of each shape: 4 of three peers, and 34 of five. With `rooted`, each place of the last peer in a shape is
 * a shape of its own: 6 and 90.
 */
export function upToSymmetry(size: number, rooted = false): Graph[] {
  const graphs = allGraphs(size)
  const orders = permutations(graphs[0]!.ids).filter(order => !rooted || order.at(-1) === size)
  const seen = new Set<string>()
  return graphs.filter(graph => {
    if (seen.has(`${graph}`)) return false
    for (const order of orders) seen.add(`${graph.renamed(order)}`)
    return true
  })
}
