/** In each state of waiting, every pod names what is missing and the step that helps, on virtual time. */

import { expect } from 'chai'
import type { HealthCode } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { at, listOf } from '../../support/peers/movable-peers.ts'
import { fixed, joining, Pods } from '../../support/peers/pods.ts'

/** The pod, the code of a cause, and what the message and the step of that cause say. */
type Report = readonly [pod: number, code: HealthCode, message: RegExp, next: RegExp]

interface State {
  readonly name: string
  reach(pods: Pods): Promise<void> | void
  readonly reports: readonly Report[]
  /** An empty peer runs, so a report may name the recovery under a condition. */
  readonly hasEmpty?: true
  /** The step that the reports name. The pods of `reports` then serve. */
  cure?(pods: Pods): Promise<void> | void
}

const RECOVER = /vivarium recover/
const lacks = (pod: number, voters = /\d, \d/): Report => [
  pod,
  'no-quorum',
  new RegExp(`lacks voters ${voters.source} \\(last at memory`),
  new RegExp(`^Start or reconnect voters ${voters.source}`),
]
const mayLack = (pod: number, voters: RegExp): Report => [
  pod,
  'no-quorum',
  voters,
  /If .* lost for good, .*vivarium recover/,
]
const lost = (pod: number): Report => [pod, 'majority-lost', /majority is lost.* voters \d, \d/, RECOVER]
const withObserver = fixed({ ...listOf(1, 2, 3), 4: { address: at(4), role: 'observer' } })

const withList: readonly State[] = [
  {
    name: 'a first start without one voter',
    reach: pods => pods.add([1, 2, 4], withObserver),
    reports: [
      [1, 'first-start', /waits for voter 3/, /^Start or reconnect voter 3$/],
      [4, 'no-quorum', /voter 3/, /^Start or reconnect voter 3/],
    ],
    cure: pods => pods.add([3], withObserver),
  },
  {
    name: 'a restart of all, in which two are slow',
    async reach(pods) {
      await pods.run([1, 2, 3, 4], withObserver)
      pods.kill(1, 2, 3)
      pods.start(1)
    },
    reports: [lacks(1, /2, 3/), lacks(4, /2, 3/)],
    cure: pods => pods.start(2),
  },
  {
    name: 'one voter empty and one slow',
    async reach(pods) {
      await pods.run([1, 2, 3], fixed())
      pods.kill(3)
      pods.wipe(2)
    },
    reports: [
      [1, 'no-quorum', /lacks voter 3 /, /^Start or reconnect voter 3,/],
      [2, 'first-start', /no history on this disk/, /^Start or reconnect voter 3,/],
    ],
    hasEmpty: true,
    cure: pods => pods.start(3),
  },
  {
    name: 'two voters empty',
    async reach(pods) {
      await pods.run([1, 2, 3, 4], withObserver)
      pods.wipe(2, 3)
    },
    reports: [
      lost(1),
      lost(2),
      lost(4),
      [1, 'no-quorum', /no established/, RECOVER],
      [1, 'voter-empty', /2, 3/, RECOVER],
    ],
  },
  {
    name: 'a partition',
    async reach(pods) {
      await pods.run([1, 2, 3], fixed())
      pods.cut([1], [2, 3])
      await pods.pass(10_000)
    },
    reports: [lacks(1, /2, 3/), [1, 'cut-off', /cut off/, /network/]],
    cure: pods => pods.network.heal(),
  },
  {
    name: 'voters that reach an observer, but not each other',
    async reach(pods) {
      await pods.run([1, 2, 3, 4], withObserver)
      pods.cut([1], [2, 3])
      pods.cut([2], [3])
      await pods.pass(10_000)
    },
    reports: [[4, 'no-quorum', /enough voters answer/, /network between them/]],
    cure: pods => pods.network.heal(),
  },
]

const withJoin: readonly State[] = [
  {
    name: 'discovery that fails',
    reach: pods => pods.add([1], joining({ join: () => Promise.reject(new Error('no such name')) })),
    reports: [[1, 'discovery-failed', /no such name/, /option join/]],
  },
  {
    name: 'a first start with a seed that does not answer',
    reach: pods => pods.add([1, 2], joining()),
    reports: [[1, 'seed-silent', /memory:\/\/3/, /^Start/]],
    cure: pods => pods.add([3], joining()),
  },
  {
    name: 'a first start with too few peers',
    reach: pods => pods.add([1, 2], joining({ join: pods.dns })),
    reports: [[1, 'too-few-peers', /expects 3/, /^Start/]],
    cure: pods => pods.add([3], joining({ join: pods.dns })),
  },
  {
    name: 'a first start with different options bootstrap',
    reach(pods) {
      pods.add([1, 2], joining())
      pods.add([3], joining({ bootstrap: { expect: 5 } }))
    },
    reports: [[1, 'bootstrap-conflict', /3 here, but 5/, /bootstrap/]],
  },
  {
    name: 'a first start without bootstrap',
    reach: pods => pods.add([1, 2, 3], { join: pods.dns }),
    reports: [[1, 'no-ensemble', /no member/, /bootstrap/]],
  },
  {
    name: 'a restart of all, in which two are slow',
    async reach(pods) {
      await pods.run([1, 2, 3], joining())
      pods.kill(1, 2, 3)
      pods.start(1)
    },
    reports: [lacks(1)],
    cure: pods => pods.start(2),
  },
  {
    name: 'new pods while two voters are slow',
    async reach(pods) {
      await pods.run([1, 2, 3], joining())
      pods.kill(2, 3)
      pods.add([4, 5], joining())
    },
    reports: [lacks(1), mayLack(4, /lacks voters/)],
    hasEmpty: true,
    cure: pods => pods.start(2),
  },
  {
    name: 'one voter empty and one slow',
    async reach(pods) {
      await pods.run([1, 2, 3], joining())
      pods.kill(3)
      pods.wipe(2)
    },
    reports: [1, 2].map(pod => mayLack(pod, /lacks voter \d \(last at memory:\/\/3\)/)),
    hasEmpty: true,
    cure: pods => pods.start(3),
  },
  {
    name: 'two voters empty at their addresses',
    async reach(pods) {
      await pods.run([1, 2, 3], joining())
      pods.wipe(2, 3)
    },
    reports: [
      lost(1),
      lost(2),
      [1, 'no-quorum', /no established/, RECOVER],
      [1, 'member-down', /empty peer runs in its place/, RECOVER],
    ],
  },
  {
    name: 'two voters empty at new addresses',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ join: pods.dns }))
      pods.kill(2, 3)
      pods.add([4, 5], joining({ join: pods.dns }))
    },
    reports: [lost(1), lost(4)],
  },
  {
    name: 'two voters that have ended in memory',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ dataDir: ':memory:' }))
      pods.kill(2, 3)
    },
    reports: [lost(1)],
  },
  {
    name: 'a last voter that has left after the others',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ join: pods.dns }))
      for (const number of [1, 2, 3]) await pods.of(pods.pod(number).opened!.leave())
      pods.kill(1, 2, 3)
      pods.start(2)
    },
    reports: [[2, 'no-quorum', /lacks voter \d \(last at memory:\/\/3\)/, /^Start or reconnect voter \d,/]],
    cure: pods => pods.start(3),
  },
  {
    name: 'a scale to zero, after which only standbys return',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ join: pods.dns }))
      await pods.run([4, 5], joining({ join: pods.dns }))
      pods.kill(1, 2, 3, 4, 5)
      pods.start(4, 5)
    },
    reports: [lacks(4, /1, 2, 3/)],
    cure: pods => pods.start(1, 2),
  },
  {
    name: 'a partition, with a new pod on the smaller side',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ join: pods.dns }))
      pods.cut([1, 4, 5], [2, 3])
      await pods.pass(15_000)
      pods.add([4, 5], joining({ join: pods.dns }))
      await pods.pass(10_000)
    },
    reports: [lacks(1), mayLack(4, /lacks voters/)],
    hasEmpty: true,
    cure: pods => pods.network.heal(),
  },
  {
    name: 'a new pod that has met the last member before it stopped',
    async reach(pods) {
      await pods.run([1, 2, 3], joining({ join: pods.dns }))
      pods.kill(2, 3)
      pods.add([4], joining({ join: pods.dns }))
      await pods.pass(5000)
      pods.kill(1)
    },
    reports: [[4, 'ensemble-gone', /ensemble exists/, /^Start/]],
    hasEmpty: true,
    cure: pods => pods.start(1, 2),
  },
  {
    name: 'blue without its majority, beside green behind the same name',
    async reach(pods) {
      let isShared = false
      const seeds = (...own: number[]) => joining({ join: () => (isShared ? [1, 2, 3, 4, 5, 6] : own).map(at) })
      await pods.run([1, 2, 3], seeds(1, 2, 3))
      await pods.run([4, 5, 6], seeds(4, 5, 6))
      isShared = true
      pods.kill(1, 2, 3)
      pods.start(1)
    },
    reports: [lacks(1)],
    cure: pods => pods.start(2),
  },
]

describe('a member whose address a new one has taken', () => {
  it('is reported as such, with the way to remove it', async () => {
    const pods = new Pods()
    await pods.run([1, 2, 3], joining({ autopilot: false }))
    pods.wipe(3)
    await pods.serving(1, 2, 3)
    await pods.pass(2000)
    const { causes } = pods.health(1)
    pods.end()
    expect(causes.map(({ message, next }) => `${message}. ${next}`).join()).to.match(
      /member 4 has taken its address.* remove it with reconfigure/,
    )
  })
})

describe('a member without a quorum', () => {
  it('fails the write of a client with wait: false, and names the quorum', async () => {
    const pods = new Pods()
    pods.add([1], fixed())
    await pods.pass(100)
    const zk = await pods.of(pods.pod(1).opened!.client({ wait: false }))
    const error = await pods.of(zk.create('/a', undefined, { timeout: 500 }).catch(error => error))
    pods.end()
    expect(error.message).to.match(/not sent within its timeout: .* quorum/)
  })

  it('says in the errors of its clients what health() says, and nothing once it serves', async () => {
    const pods = new Pods()
    pods.add([1, 2], fixed())
    await pods.pass(3000)
    const peer = pods.pod(1).opened!
    const zk = await pods.of(peer.client({ wait: false }))
    const messageOf = (call: Promise<unknown>) => pods.of(call.catch(error => error.message))
    const limits = { timeout: 500 }
    for (const call of [
      () => peer.client(limits),
      () => zk.create('/a', undefined, limits),
      () => zk.mirror('/a', { ...limits, wait: true }),
      () => new Lock(zk, '/lock').acquire(limits),
    ])
      expect(await messageOf(call())).to.match(/first start .*voter 3/)
    pods.add([3], fixed())
    await pods.of(new Lock(zk, '/lock').acquire())
    const other = await pods.of(peer.client())
    expect(await messageOf(new Lock(other, '/lock').acquire(limits))).to.match(/after 500 ms$/)
    pods.end()
  })
})

for (const [title, states] of Object.entries({ 'a fixed list': withList, join: withJoin }))
  describe(`the states of waiting with ${title}`, function () {
    this.timeout(120_000)
    for (const { name, reach, reports, hasEmpty, cure } of states)
      it(name, async () => {
        const pods = new Pods()
        try {
          await reach(pods)
          await pods.pass(8000)
          const numbers = reports.map(([pod]) => pod)
          for (const [pod, code, message, next] of reports) {
            const { ok, causes } = pods.health(pod)
            const found = causes.find(cause => cause.code === code)
            const all = `pod ${pod}: ${JSON.stringify(causes)}`
            expect([ok, found?.code], all).to.deep.equal([false, code])
            expect(found!.message, all).to.match(message)
            expect(found!.next, all).to.match(next)
            if (cure === undefined) continue
            expect(JSON.stringify(causes), all).not.to.match(hasEmpty ? /majority-lost/ : /recover|lost/i)
          }
          if (cure === undefined) return
          await cure(pods)
          await pods.serving(...numbers)
        } finally {
          pods.end()
        }
      })
  })
