/** L1 in every partial partition of three and five voters, while it lasts. */
import { expect } from 'chai'
import { allGraphs, type Graph, permutations, upToSymmetry } from './graphs.ts'
import { partition, type Setting } from './partition.ts'

/**
 * The shapes in which a voter reaches a quorum, and yet none can lead for some order of the logs: each such voter meets
 * a newer log in every quorum that it reaches. That log may hold a committed write.
 */
const EXCEPTIONS = {
  3: [],
  5: ['12 13', '12 13 14', '12 14 23', '12 13 14 15', '14 15 23', '12 14 15 23', '13 15 23 24'],
}

const settings: Readonly<Record<string, Setting>> = {
  'cut links stay open': {},
  'the logs differ': { behind: [1, 2, 3, 4] },
  'cut links close': { cut: 'closed' },
  'cut links pass one direction': { cut: 'one-way' },
  'cut links pass one direction, and the logs differ': { cut: 'one-way', behind: [2, 4, 1, 3] },
  'the partition begins during an election': { begins: 'electing' },
  'all restart in the partition': { begins: 'restarted' },
  'all restart in it, and the larger ids have the older logs': { begins: 'restarted', behind: [4, 3, 2, 1] },
  'all restart in it, one with an empty disk': { begins: 'restarted', wiped: [2] },
  'the list is in the log': { list: 'logged' },
  'a message takes 25 ms on average, which allows a second more': { networkMs: 25, withinMs: 6000 },
}

const otherQuorums: Readonly<Record<string, Setting>> = {
  'two of five peers observe': { observers: 2 },
  'one voter has three times the weight': { shares: { 1: { weight: 3 } } },
  'the voters are in three groups': {
    shares: Object.fromEntries([1, 1, 2, 2, 3].map((group, index) => [index + 1, { group }])),
  },
  'the configuration is joint': { observers: 2, list: 'joint' },
}

/** These combine or vary settings that the gate has. */
const VARIANTS = /^the logs differ|^cut links close|^all restart in the partition|^a message takes/
/** The settings that always get every shape, with each place of the leader. */
const MAIN_SETTINGS = 2
/** The others get one of so many shapes. */
const SAMPLE = 6

/** @param isFull every graph in every setting. Otherwise one graph stands for all of its shape. */
export function sweeps(isFull: boolean): void {
  const rooted = isFull ? allGraphs(5) : upToSymmetry(5, true)
  const sample = (at: number) =>
    rooted.filter((_, index) => isFull || at < MAIN_SETTINGS || (index + at) % SAMPLE === 0)
  const sweep = (graphs: readonly Graph[], setting: Setting) => {
    for (const [index, graph] of graphs.entries()) partition(graph, { seed: index + 1, ...setting })
  }

  describe('L1: if a voter can lead, one does within 5 s and stays', () => {
    for (const [at, [name, setting]] of Object.entries({ ...settings, ...otherQuorums }).entries())
      it(`when ${name}${VARIANTS.test(name) ? ' @long' : ''}`, () => {
        const behind = setting.behind?.filter(id => id < 3) ?? []
        if (name in settings) sweep(isFull ? allGraphs(3) : upToSymmetry(3, true), { ...setting, behind })
        sweep(sample(at), setting)
      })
  })

  for (const size of [3, 5] as const)
    it(`L1: ${size} voters with different logs have no leader only in the listed graphs`, () => {
      const reachesQuorum = (graph: Graph, counts: (other: number, id: number) => boolean) =>
        graph.ids.some(id => graph.reachedBy(id).filter(other => counts(other, id)).length > size / 2)
      // The larger the id, the newer the log.
      const canElect = (graph: Graph) => reachesQuorum(graph, (other, id) => other <= id)
      const shapes = upToSymmetry(size).filter(shape => reachesQuorum(shape, () => true))
      const leaderless = shapes.filter(shape => {
        const all = permutations(shape.ids).map(order => shape.renamed(order))
        const graphs = [...new Map(all.map(graph => [`${graph}`, graph])).values()]
        const chosen = isFull ? graphs : [graphs.find(graph => !canElect(graph)) ?? graphs.at(-1)!]
        const setting = { begins: 'restarted', behind: shape.ids.slice(0, -1) } as const
        return chosen.filter(graph => partition(graph, setting) === undefined).length > 0
      })
      expect(leaderless.map(String)).to.deep.equal(EXCEPTIONS[size])
    })
}
