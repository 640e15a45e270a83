/** The parts of the admin page that need no browser and no peer: forms of a value, differences, limits of lists. */
import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { PeerReads } from '../../../../lib/host/clients/peer-reads.ts'
import { type ListDependencies, listWatches } from '../../../../lib/host/inspection/lists.ts'
import { RoleHistory } from '../../../../lib/host/monitors/role-history.ts'
import type { PeerId } from '../../../../lib/index.ts'
import { difference } from '../../../../lib/monitoring/admin/page/line-difference.ts'
import { draftOf, formsOf, fromBase64, laidOut, toBase64 } from '../../../../lib/monitoring/admin/page/value-forms.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'

const bytesOf = (text: string) => new TextEncoder().encode(text)
const seeded = { seed: 1, numRuns: 300 }

describe('a value on the admin page', () => {
  it('comes back unchanged from each form that is offered for it', async () => {
    const pieces = fc.array(fc.constantFrom('a', '\r\n', '\n', '\r', '\ufeff', ' ', '1', '"', '\0', 'ü'))
    const texts = fc.oneof(
      fc.json(),
      pieces.map(all => all.join('')),
    )
    const comesBack = (bytes: Uint8Array) => {
      expect(fromBase64(toBase64(bytes))).to.deep.equal(bytes)
      for (const form of formsOf(bytes)) {
        const { text, encode } = draftOf(bytes, form)
        // As a textarea does.
        expect(encode(text.replace(/\r\n?/g, '\n')), form).to.deep.equal(bytes)
      }
    }
    await fc.assert(fc.property(fc.oneof(fc.uint8Array(), texts.map(bytesOf)), comesBack), seeded)
  })

  it('is laid out as JSON without a change of its numbers, and stays small when it is deep', async () => {
    const asJavaScript = (json: string) => laidOut(json).join('') === JSON.stringify(JSON.parse(json), undefined, 2)
    await fc.assert(fc.property(fc.json({ maxDepth: 4 }), asJavaScript), seeded)
    expect(laidOut('[9007199254740993,1.0E+2]').join('')).to.equal('[\n  9007199254740993,\n  1.0E+2\n]')
    expect(laidOut('['.repeat(5000) + ']'.repeat(5000)).join('').length).to.be.below(500_000)
  })

  it('has a difference from which both texts can be rebuilt', async () => {
    const lines = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 30, size: 'max' })
    const rebuilds = (before: string[], after: string[]) => {
      const [rebuilt, rest]: [string[], string[]] = [[], [...before]]
      for (const { kind, text } of difference(before.join('\n'), after.join('\n'))) {
        if (kind === 'gap') rebuilt.push(...rest.splice(0, Number(text)))
        else if (kind !== 'added') expect(rest.shift()).to.equal(text)
        if (kind === 'same' || kind === 'added') rebuilt.push(text)
      }
      expect([rebuilt, rest]).to.deep.equal([after, []])
    }
    await fc.assert(fc.property(lines, lines, rebuilds), seeded)
    expect(difference('x\na\nb', 'a\nb\ny').map(({ kind }) => kind)).to.deep.equal(['removed', 'same', 'same', 'added'])
  })
})

describe('what a peer keeps for the admin page', () => {
  it('stops a search at its limit, and says so', () => {
    function* endless() {
      for (;;) yield ['data', '/a'] as const
    }
    const ports = { core: { attached: () => [{ session: '1', watches: endless() }] }, member: 1, shows: () => true }
    const { rows, total, partial } = listWatches(ports as unknown as ListDependencies, '')
    expect([rows.length, total, partial]).to.deep.equal([200, 100_000, true])
  })

  it('is read by one client in each round of the event loop, and not by one that has left', async () => {
    const rounds: (() => void)[] = []
    const asked: string[] = []
    const ports = {
      backups: { read: async () => new Uint8Array(0), end() {} },
      consumers: { list: async () => undefined },
      durability: () => expect.fail('no client asks'),
      inspect: ({ filter }: { filter: string }) => void asked.push(filter),
      afterLoop: (callback: () => void) => void rounds.push(callback),
    }
    const clients = ['61', '62', '63'].map(hex => {
      const reads = new PeerReads(ports, () => {})
      void reads.begin(1, `/zookeeper/vivarium-peer/inspect/watches/${hex}`, { identities: [], address: undefined })
      return reads
    })
    clients[1]!.end()
    for (const expected of ['', 'a', 'a', 'a,c']) {
      await setImmediate()
      expect(`${asked}`).to.equal(expected)
      for (const round of rounds.splice(0)) round()
    }
  })

  it('is the last 200 leader changes, which exclude stalls', () => {
    const history = new RoleHistory({ wall: () => 0 }, silentLogger)
    const [peer, leader] = [1, 2] as [PeerId, PeerId]
    for (let epoch = 1; epoch <= 300; epoch++)
      for (const serving of [true, false, true])
        history.statusChanged({ peer, serving, confirming: !serving, role: 'following', leader, epoch })
    expect(history.changes.map(({ epoch }) => epoch)).to.deep.equal(Array.from({ length: 200 }, (_, at) => 101 + at))
  })
})
