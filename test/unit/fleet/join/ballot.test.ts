/** The choice of the initial voters (J1). */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { BootstrapBallot, bootstrapBlocker, chooseInitialVoters } from '../../../../lib/fleet/join/initial-voters.ts'
import { JoinState } from '../../../../lib/fleet/join/join-state.ts'
import type { SendRequest } from '../../../../lib/host/contracts/join-messages.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { joiningPeer } from './joining-peers.ts'

const { signal } = new AbortController()
const empty = { ensemble: 'test', incarnation: '', acceptor: {} }
const peers = [1, 2, 3].map(number => joiningPeer(number))

function acceptors(): SendRequest {
  const notes = peers.map(() => new JoinState({ saveNote: async () => undefined }, empty))
  return async (address, body) => {
    const index = peers.findIndex(({ at }) => at === address)
    const state = notes[index]!
    if (body.kind === 'prepare') await state.promise(body.ballot)
    if (body.kind === 'accept') await state.accept(body.plan)
    return { ...peers[index]!, acceptor: state.value.acceptor }
  }
}

describe('a ballot on the initial voters', function () {
  this.timeout(60_000)

  it('J1: chooses one proposal among quorums that overlap in one peer, in any order of the messages', async () => {
    const property = fc.property(fc.scheduler(), async scheduler => {
      const answer = acceptors()
      const sendRequest: SendRequest = (...body) => scheduler.schedule(Promise.resolve()).then(() => answer(...body))
      const ballots = peers.map((own, index) => {
        const ballot = new BootstrapBallot(sendRequest, [own, peers[(index + 1) % 3]!], own.self.incarnation)
        return ballot.decide(chooseInitialVoters([own], 1), signal)
      })
      const decided = (await scheduler.waitFor(Promise.all(ballots))).flatMap(initialVoters => initialVoters ?? [])
      expect(new Set(decided.map(({ address }) => address)).size).to.equal(1)
    })
    await fc.assert(property, { numRuns: 300, seed: 1 })
  })

  it('does not count another directory at the address of an acceptor', async () => {
    const ballot = new BootstrapBallot(acceptors(), [{ ...joiningPeer(9), at: 'memory://1' }], 'a')
    expect(await ballot.decide(chooseInitialVoters(peers, 3), signal)).to.equal(undefined)
  })

  it('gets no promise from a peer that has seen the ensemble', async () => {
    const state = new JoinState({ saveNote: async () => undefined }, empty)
    await Promise.all([state.learn({ witness: true }), state.promise({ round: 1, by: 'a' })])
    expect(state.value.acceptor).to.deep.equal({ witness: true })
  })

  it('gets no promise before it is on disk', async () => {
    const whileSaving: unknown[] = []
    const state: JoinState = new JoinState({ saveNote: async () => void whileSaving.push(state.value) }, empty)
    await state.promise({ round: 1, by: 'a' })
    expect(whileSaving).to.deep.equal([empty])
    expect(state.value.acceptor).to.have.property('promised')
  })
})

describe('the initial voters', () => {
  const restored = (number: number) => joiningPeer(number, { id: 2 as PeerId })

  it('include a restored directory, with its id', () => {
    const initialVoters = chooseInitialVoters([...peers, restored(4)], 3).map(({ id, address }) => `${id} ${address}`)
    expect(initialVoters).to.deep.equal(['2 memory://4', '1 memory://1', '3 memory://2'])
  })

  it('are permanent members, unless a temporary one adds a zone beside a permanent majority', () => {
    const chosen = (zones: string) => {
      const candidates = [...zones].map((zone, index) =>
        joiningPeer(index + 1, { zone, stay: index < 2 ? 'temporary' : 'permanent' }),
      )
      return chooseInitialVoters(candidates, 3).map(({ address }) => address.at(-1))
    }
    expect(chosen('aaaaa')).to.deep.equal(['3', '4', '5'])
    expect(chosen('bcaaa')).to.deep.equal(['3', '4', '1'])
  })

  it('have at most one restored directory, and each its own address', () => {
    expect(bootstrapBlocker([...peers, restored(4), restored(5)], 3)?.message).to.include('have restored data')
    expect(bootstrapBlocker([...peers, joiningPeer(4, { address: 'memory://1' })], 3)?.message).to.include(
      'two peers advertise',
    )
  })
})
