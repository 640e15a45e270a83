/** Instances share nodes, and one node is lost. Its kubelet reports nothing more, so no end is ever proven. */
import { withoutStoreWait } from '../../../../../lib/client/calls/recipe-calls.ts'
import type { PeerOptions } from '../../../../../lib/host/options/peer-options.ts'
import { makesProgress } from '../checkers/progress.ts'
import type { Instance } from '../instance.ts'
import { cuts, type StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'
import { put } from './full-store.ts'
import type { ProgressStory } from './progress-story.ts'
import { limited, objects, spaceAlarm } from './store-faults.ts'

const ROW = 'P17'
const RULES = 'lib/host/members/rules.ts'
const AUTOPILOT = 'lib/host/members/autopilot.ts'
const TWO_NODES = 'lib/host/members/two-nodes.ts'
const OUTAGES = 'lib/fleet/store/outages/outage-check.ts'
const TIE_BREAKER = 'lib/fleet/store/tie-breaker.ts'
const WITHOUT_NODES = { file: 'lib/fleet/join/entries.ts', from: 'node !== undefined && { node }', to: 'false' }
const WITHOUT_QUERY = { file: TIE_BREAKER, from: '!(await this.#reachesMostObservers(signal))', to: 'false' }
const setting = { proof: 'kubelet' } as const

/** Starts an idle instance on the node of each letter, one after the other. */
async function startOn(fleet: StoredFleet, nodes: string, options?: Partial<PeerOptions>): Promise<Instance[]> {
  fleet.application.isIdle = true
  for (const node of nodes) {
    const instance = fleet.prepare(options, node)
    instance.start()
    await fleet.until(ROW, () => !instance.serves && `${instance} does not serve`)
    await fleet.pass(3000)
  }
  return fleet.instances.slice(-nodes.length)
}

function votesOn(fleet: StoredFleet, expected: string): () => string | false {
  return () => {
    const nodes = fleet.wanted.filter(({ votes }) => votes).map(each => fleet.nodeOf(each))
    return nodes.sort().join('') !== expected && `the voters are on the nodes ${nodes}, not ${expected}`
  }
}

function hasThirdVoter(fleet: StoredFleet): () => string | false {
  return () => fleet.wanted.some(({ listedVoters }) => listedVoters > 2) && 'a third instance votes'
}

const lacksRecord = ({ machine }: Instance) => machine.host!.store!.lacksRecord

async function survives(fleet: StoredFleet, node: string): Promise<void> {
  fleet.loseNode(node)
  await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: true, starts: true })
  fleet.hasHadEnsembles(ROW, 1)
}

/** For five seconds. A follower that forwards writes is never silent. */
async function keepWriting(fleet: StoredFleet, instances: readonly Instance[]): Promise<void> {
  for (let round = 0; round < 25; round++) {
    void Promise.allSettled(instances.map(({ zk }) => zk!.create('/busy-', '', { sequential: true })))
    await fleet.pass(200)
  }
}

/** Replaces the instances, oldest first, by ones on these nodes. Returns the numbers of voters that the list has had. */
async function rollOut(fleet: StoredFleet, nodes: string): Promise<string> {
  const counts: number[] = []
  let isOver = false
  const sample = () => {
    const count = fleet.instances.find(({ leads }) => leads)?.listedVoters
    if (count !== undefined && count !== counts.at(-1)) counts.push(count)
    return !isOver && 'the rollout hangs'
  }
  const sampling = fleet.until(ROW, sample)
  for (const [index, old] of fleet.wanted.entries()) {
    await startOn(fleet, nodes[index]!)
    await old.stop()
    await fleet.pass(3000)
  }
  isOver = true
  await sampling
  return counts.join()
}

const losses = [
  { nodes: 'aba', lost: 'a', mutants: [WITHOUT_NODES] },
  {
    nodes: 'aaab',
    lost: 'a',
    mutants: [{ file: RULES, from: 'spreadNodes, shrinkToTwo,', to: 'spreadNodes,' }],
    isLong: true,
  },
  { nodes: 'abb', lost: 'b', mutants: [WITHOUT_NODES], isLong: true },
  { nodes: 'abb', lost: 'a', mutants: [], isLong: true },
  { nodes: 'aab', lost: 'b', mutants: [], isLong: true },
]

export const nodeStories: readonly ProgressStory[] = [
  ...losses.map(({ nodes, lost, ...rest }) => ({
    name: `P17: instances on the nodes ${[...nodes].join(', ')} go on without node ${lost}`,
    setting,
    ...rest,
    async play(fleet: StoredFleet) {
      await startOn(fleet, nodes)
      await survives(fleet, lost)
    },
  })),
  ...[undefined, 20_000].map(storeLeaseMs => ({
    name: `P17: on S3 ${storeLeaseMs ? 'with' : 'without'} a lease, VIVARIUM_NODE lets a fleet survive a lost node`,
    setting: { proof: 'none' as const, storeLeaseMs },
    mutants: [{ file: 'lib/fleet/store/fleet-store.ts', from: 'signal)) ?? node', to: 'signal))' }],
    isLong: storeLeaseMs === undefined,
    async play(fleet: StoredFleet) {
      await startOn(fleet, 'aba')
      await survives(fleet, 'a')
    },
  })),
  {
    name: 'P17: with disks on three nodes, the node of the first three instances keeps one vote',
    setting: { ...setting, hasDisks: true },
    mutants: [{ file: RULES, from: '  spreadNodes,', to: '' }],
    isLong: true,
    async play(fleet) {
      await startOn(fleet, 'aaab')
      await startOn(fleet, 'c')
      await survives(fleet, 'a')
    },
  },
  {
    name: 'P17: on two nodes a third instance votes while the store is down, so a crash then stops no write',
    setting,
    mutants: [
      { file: AUTOPILOT, from: 'this.#host.store?.mayPromote([third])', to: '{}' },
      { file: AUTOPILOT, from: 'isVoter && store.lacksRecord', to: 'false' },
      { file: 'lib/fleet/store/record-keeper.ts', from: 'return mayNeedThird', to: 'return false' },
    ],
    async play(fleet) {
      await startOn(fleet, 'aba')
      fleet.failStore(storeFaults.down)
      await fleet.until(ROW, votesOn(fleet, 'aab'), 8000)
      fleet.leader.kill()
      await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: false })
    },
  },
  ...[true, false].map(isIdle => ({
    name: `P17: on two nodes three instances of ${isIdle ? 'an idle' : 'a busy'} fleet vote while the store takes no write`,
    setting,
    mutants: isIdle
      ? [{ file: OUTAGES, from: 'return check.hasFailed', to: 'return false' }]
      : [
          { file: OUTAGES, from: 'await store.testRecord(signal)', to: ';' },
          { file: OUTAGES, from: '|| this.lacksRecord', to: '' },
        ],
    isLong: isIdle,
    async play(fleet: StoredFleet) {
      await startOn(fleet, 'aba')
      fleet.failStore(spaceAlarm)
      if (!isIdle) await withoutStoreWait(fleet.leader.zk!).create('/uploaded')
      await fleet.until(ROW, votesOn(fleet, 'aab'), isIdle ? 30_000 : 10_000)
      await fleet.never(ROW, votesOn(fleet, 'aab'), 25_000)
      fleet.heal()
      await fleet.until(ROW, votesOn(fleet, 'ab'), 20_000)
      await fleet.until(ROW, () => fleet.wanted.some(lacksRecord) && 'a member still lacks the record', 1000)
    },
  })),
  ...['aba', 'baa'].flatMap(nodes =>
    [storeFaults.refusing, storeFaults.down, spaceAlarm].map(fault => ({
      name: `P17: of the nodes ${nodes}, a gets no majority while only its store is ${fault.name}, and may then be lost`,
      setting,
      mutants: [{ file: TWO_NODES, from: '[...voters].every(', to: '[...voters].some(' }],
      isLong: nodes !== 'aba' || fault !== storeFaults.refusing,
      async play(fleet: StoredFleet) {
        const instances = await startOn(fleet, nodes)
        for (const each of instances) if (fleet.nodeOf(each) === 'a') fleet.failStore(fault, each)
        await fleet.leader.zk!.create('/uploaded')
        await fleet.never(ROW, hasThirdVoter(fleet), 30_000)
        await survives(fleet, 'a')
      },
    })),
  ),
  ...[{ kind: 'delete' } as const, { kind: 'write', object: objects.parts } as const].map(scope => {
    const fault = limited(storeFaults.refusing, scope)
    return {
      name: `P17: on two nodes no third instance votes while the store is ${fault.name}`,
      setting,
      mutants: [
        scope.kind === 'delete'
          ? { file: AUTOPILOT, from: '|| !store.breaksTies', to: '|| store.causes.length > 0' }
          : { file: OUTAGES, from: 'this.lacksRecord = !hasRecord', to: 'this.lacksRecord = true' },
      ],
      isLong: scope.kind !== 'delete',
      async play(fleet: StoredFleet) {
        await startOn(fleet, 'baa')
        fleet.failStore(fault)
        for (let count = 0; count < 6; count++) await put(fleet, '/data', 20_000)
        await fleet.reports(ROW, fleet.leader, 'store-unavailable', 10_000)
        await fleet.never(ROW, hasThirdVoter(fleet), 10_000)
        fleet.loseNode('a')
        await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: scope.kind === 'delete' })
      },
    }
  }),
  {
    name: 'P17: on two nodes a voter without the store waits for it after the other has died',
    setting,
    mutants: [],
    isLong: true,
    async play(fleet) {
      const [leader, follower, standby] = await startOn(fleet, 'aba')
      fleet.failStore(storeFaults.refusing, follower)
      await fleet.pass(15_000)
      leader!.kill()
      await fleet.pass(3000)
      await fleet.wait(ROW, [follower!, standby!], 20_000)
      fleet.heal()
      await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: true })
    },
  },
  ...(['leader', 'follower'] as const).flatMap(role =>
    cuts.map(how => ({
      name: `P17: on two nodes a ${role} that alone is cut off (${how}) loses the tie-break, even with a faster store`,
      setting,
      mutants: [{ file: TIE_BREAKER, from: 'yieldMs > 0', to: 'false' }].filter(() => how === 'both ways'),
      isLong: role !== 'follower' || how !== 'both ways',
      async play(fleet: StoredFleet) {
        const [leader, follower, standby] = await startOn(fleet, 'aba')
        const [victim, other] = role === 'leader' ? [leader!, follower!] : [follower!, leader!]
        fleet.failStore(() => ({ effectMs: 150, answerMs: 200 }), other)
        fleet.cut(how, [victim])
        // A write makes it notice the cut first.
        void Promise.allSettled([victim.zk!.create('/unanswered')])
        await makesProgress(fleet, ROW, { instances: [other, standby!], isDurable: true })
      },
    })),
  ),
  ...(['follower', 'leader'] as const).map(role => ({
    name: `P17: on two nodes a busy ${role} that is cut off in one direction loses the tie-break`,
    setting,
    mutants: [
      role === 'leader' ? WITHOUT_QUERY : { file: TIE_BREAKER, from: '!quorum.isQuorum(trusting)', to: 'false' },
    ],
    async play(fleet: StoredFleet) {
      const [leader, follower, standby] = await startOn(fleet, 'aba')
      const [victim, other] = role === 'leader' ? [leader!, follower!] : [follower!, leader!]
      const answerMs = role === 'leader' ? 2000 : 200
      fleet.failStore(() => ({ effectMs: answerMs, answerMs }), other)
      // Either way the leader hears the follower, and the follower hears nothing.
      fleet.cut(role === 'leader' ? 'outbound' : 'inbound', [victim])
      await keepWriting(fleet, [victim, other])
      await makesProgress(fleet, ROW, { instances: [other, standby!], isDurable: true })
    },
  })),
  {
    name: 'P17: a leader that only receives claims no tie-break, though its idle observer suspects nothing yet',
    setting,
    mutants: [WITHOUT_QUERY],
    async play(fleet) {
      const [leader, follower, observer] = await startOn(fleet, 'aba')
      const { id, address } = observer!.machine.host!.core.status.list.members.at(-1)!
      void leader!.zk!.reconfigure({ join: { [id]: { address, role: 'observer' } } }).catch(fleet.verdict.fail)
      await fleet.pass(3000)
      fleet.failStore(() => ({ effectMs: 200, answerMs: 200 }), follower)
      fleet.cut('outbound', [leader!])
      await keepWriting(fleet, [follower!])
      await makesProgress(fleet, ROW, { instances: [follower!, observer!], isDurable: true })
    },
  },
  {
    name: "P17: when the leader's node cannot send to the node of most instances, those go on",
    setting,
    mutants: [{ file: TIE_BREAKER, from: 'Math.floor(observers.length / 2) + 1', to: '1' }],
    async play(fleet) {
      const instances = await startOn(fleet, 'ababb')
      const on = (node: string) => instances.filter(each => fleet.nodeOf(each) === node)
      fleet.failStore(() => ({ effectMs: 200, answerMs: 200 }), instances[1])
      fleet.trouble('node a cannot send to node b')
      for (const from of on('a'))
        for (const to of on('b')) fleet.ensemble.network.block(from.machine.addressNumber, to.machine.addressNumber)
      // The standbys behind the cut count although their links are gone.
      for (const { machine } of instances.slice(3))
        fleet.ensemble.network.reset(instances[0]!.machine.addressNumber, machine.addressNumber, 0)
      await keepWriting(fleet, [instances[1]!])
      await makesProgress(fleet, ROW, { instances: on('b'), isDurable: true })
    },
  },
  {
    name: "P17: when the leader's node cannot send, an observer on each node is no majority for its claim",
    setting,
    mutants: [
      { file: TIE_BREAKER, from: 'Math.floor(observers.length / 2) + 1', to: 'Math.ceil(observers.length / 2)' },
    ],
    async play(fleet) {
      const instances = await startOn(fleet, 'abab')
      const on = (node: string) => instances.filter(each => fleet.nodeOf(each) === node)
      await fleet.until(ROW, votesOn(fleet, 'ab'))
      // The follower's claim is slow, so a claim of the leader would win.
      fleet.failStore(() => ({ effectMs: 200, answerMs: 200 }), instances[1])
      fleet.trouble('node a cannot send to node b')
      for (const from of on('a'))
        for (const to of on('b')) fleet.ensemble.network.block(from.machine.addressNumber, to.machine.addressNumber)
      await keepWriting(fleet, [instances[1]!])
      await makesProgress(fleet, ROW, { instances: on('b'), isDurable: true })
    },
  },
  {
    name: 'P17: the option voters of any instance wins, and a fleet that then waits for a node names it',
    setting,
    mutants: [{ file: 'lib/fleet/store/replacement.ts', from: 'nodes.length > 0', to: 'false' }],
    async play(fleet) {
      await startOn(fleet, 'aa')
      const [survivor] = await startOn(fleet, 'b', { autopilot: { voters: 3 } })
      await fleet.until(ROW, votesOn(fleet, 'aab'), 3000)
      const lost = fleet.loseNode('a')
      await fleet.reports(ROW, survivor!, 'fleet-unreachable', 60_000)
      const text = survivor!.causes.map(({ message }) => message).join('; ')
      fleet.check(ROW, (!text.includes('node a has not') || /\bruns\b/.test(text)) && 'the wait has the wrong words')
      await fleet.wait(ROW, [survivor!], 60_000)
      for (const { machine } of lost) fleet.store.deleteByForce(machine)
      await fleet.until(ROW, () => !survivor!.serves && 'the deletion of the node does not end the wait', 60_000)
    },
  },
  {
    name: 'P17: a fleet that waits for hung voters does not blame the node of their VIVARIUM_NODE',
    setting: { proof: 'locks' },
    mutants: [{ file: 'lib/fleet/store/ended-voters.ts', from: 'processes?.nodeOf ===', to: 'processes ===' }],
    async play(fleet) {
      fleet.store.namesNodes = false
      const [survivor, ...hung] = await startOn(fleet, 'abc')
      await fleet.until(ROW, votesOn(fleet, 'abc'), 10_000)
      for (const each of hung) each.freeze()
      await fleet.reports(ROW, survivor!, 'fleet-unreachable', 60_000)
      fleet.check(ROW, survivor!.causes.some(({ message }) => /their node/.test(message)) && 'the wait names a node')
    },
  },
  {
    name: 'P17: a leader keeps three voters if the other node has just been lost',
    setting,
    mutants: [{ file: AUTOPILOT, from: ' || knowsNodes', to: '' }],
    async play(fleet) {
      await startOn(fleet, 'aba')
      fleet.failStore(storeFaults.refusing)
      await fleet.until(ROW, votesOn(fleet, 'aab'), 8000)
      await fleet.until(ROW, () => !fleet.wanted.every(lacksRecord) && 'a voter has the record')
      fleet.heal()
      await fleet.until(ROW, () => fleet.wanted.every(lacksRecord) && 'the store fails')
      // The leader returns to two voters 10 s later, before it can notice the silence.
      await fleet.pass(9700)
      fleet.check(ROW, votesOn(fleet, 'aab')())
      fleet.wanted.find(each => fleet.nodeOf(each) === 'b')!.freeze()
      await fleet.pass(1000)
      await survives(fleet, 'b')
    },
  },
  ...[
    { from: 'baa', to: 'aba', counts: '2' },
    { from: 'aab', to: 'cbc', counts: '2', isLong: true },
    { from: 'abc', to: 'abc', counts: '3', isLong: true },
  ].map(({ from, to, counts, ...rest }) => ({
    name: `P17: a rollout from the nodes ${from} to ${to} keeps ${counts} voters`,
    setting,
    mutants: [{ file: TWO_NODES, from: 'now < this.#keptUntil', to: 'false' }].filter(() => counts === '2'),
    ...rest,
    async play(fleet: StoredFleet) {
      await startOn(fleet, from)
      await fleet.pass(10_000)
      const seen = await rollOut(fleet, to)
      fleet.check(ROW, seen !== counts && `the list has had ${seen} voters`)
      await survives(fleet, to[0]!)
    },
  })),
]
