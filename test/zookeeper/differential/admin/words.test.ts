/** Compares the answers to the four-letter words with those of Apache ZooKeeper. */
import { expect } from 'chai'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../../../lib/zookeeper/jute/records.ts'
import { WireClient, word } from '../../../support/zookeeper/wire-client.ts'
import { bothSides, MODES, type Mode } from '../both-sides.ts'
import { keysOf, kindsOf, shapeOf } from './word-shapes.ts'

/** The keys of `mntr` that tools read, with the modes that have them. */
const MONITORED: readonly (readonly [key: string, modes: readonly Mode[]])[] = [
  ...[
    ...['version', 'server_state', 'avg_latency', 'max_latency', 'min_latency', 'packets_received', 'packets_sent'],
    ...['num_alive_connections', 'outstanding_requests', 'znode_count', 'watch_count', 'ephemerals_count', 'uptime'],
    ...['approximate_data_size', 'open_file_descriptor_count', 'max_file_descriptor_count', 'global_sessions'],
    ...['local_sessions', 'connection_drop_probability', 'connection_rejected', 'throttled_ops'],
    ...['last_client_response_size', 'max_client_response_size', 'min_client_response_size'],
  ].map(key => [key, MODES] as const),
  ...['peer_state', 'quorum_size'].map(key => [key, ['leader', 'follower', 'observer']] as const),
  ...[
    ...['learners', 'synced_followers', 'synced_non_voting_followers', 'synced_observers', 'pending_syncs'],
    ...['leader_uptime', 'last_proposal_size', 'max_proposal_size', 'min_proposal_size'],
  ].map(key => [key, ['leader'] as const] as const),
  ['observer_master_id', ['observer']],
]

/** Counters that must be equal after the same requests. */
const COUNTED = [
  ...['znode_count', 'watch_count', 'ephemerals_count', 'global_sessions', 'local_sessions', 'num_alive_connections'],
  ...['last_client_response_size', 'max_client_response_size', 'min_client_response_size', 'outstanding_requests'],
  ...['quorum_size', 'learners', 'synced_followers', 'synced_observers', 'pending_syncs'],
]

describe('four-letter words, beside those of Apache ZooKeeper', function () {
  this.timeout(120_000)
  const sides = bothSides()

  for (const mode of MODES) {
    describe(mode, () => {
      const both = async (text: string): Promise<[string, string]> => [
        await word(sides.ours.get(mode)!.port, text),
        await word(sides.theirs.get(mode)!.port, text),
      ]

      for (const text of ['ruok', 'isro', 'gtmk', 'wchs', 'stmk\0\0\0\0\0\0\x01\x02', 'gtmk']) {
        it(`${text.slice(0, 4)} is answered to the letter`, async () => {
          const [own, real] = await both(text)
          expect(own).to.equal(real)
        })
      }

      for (const text of ['srvr', 'dirs', 'wchc', 'wchp']) {
        it(`${text} has the same lines`, async () => {
          const [own, real] = await both(text)
          expect(shapeOf(own)).to.deep.equal(shapeOf(real))
        })
      }

      for (const text of ['stat', 'cons', 'dump', 'hash']) {
        it(`${text} has the same kinds of lines`, async () => {
          const [own, real] = await both(text)
          expect(kindsOf(own).sort()).to.deep.equal(kindsOf(real).sort())
          expect(own.endsWith('\n\n'), 'ends with an empty line').to.equal(real.endsWith('\n\n'))
        })
      }

      it('mntr has every figure that tools read, of the same kind, and none of its own', async () => {
        const [own, real] = (await both('mntr')).map(keysOf) as [Map<string, string>, Map<string, string>]
        own.delete('zk_version')
        for (const [key, kind] of own) expect([key, real.get(key)]).to.deep.equal([key, kind])
        for (const [key, modes] of MONITORED)
          if (key !== 'version') expect([key, own.has(`zk_${key}`)]).to.deep.equal([key, modes.includes(mode)])
      })

      it('mntr counts alike', async () => {
        const [own, real] = (await both('mntr')).map(text => new Map(text.split('\n').map(pairOf)))
        // In an ensemble the tree also contains the list of members, whose text differs.
        for (const key of mode === 'standalone' ? [...COUNTED, 'approximate_data_size'] : COUNTED)
          expect([key, own!.get(`zk_${key}`)]).to.deep.equal([key, real!.get(`zk_${key}`)])
      })

      it('conf has the same keys in the same order, but for two ports that are one here', async () => {
        const [own, real] = (await both('conf')).map(text => [...keysOf(text).keys()]) as [string[], string[]]
        expect(own).to.deep.equal(real.filter(key => key !== 'electionPort' && key !== 'quorumPort'))
      })

      it('envi begins alike, and calls by the same names what a process has without a JVM', async () => {
        const [own, real] = (await both('envi')).map(text => [...keysOf(text).keys()]) as [string[], string[]]
        expect(own.filter(key => key !== 'node.version')).to.deep.equal(real.filter(key => !key.startsWith('java.')))
      })
    })
  }

  describe('and at last', () => {
    it('statistics are forgotten alike', async () => {
      const { ours, theirs } = sides
      for (const mode of MODES)
        for (const text of ['crst', 'cons', 'srst', 'srvr']) {
          const [own, real] = await Promise.all([word(ours.get(mode)!.port, text), word(theirs.get(mode)!.port, text)])
          expect(kindsOf(own).sort(), `${mode} ${text}`).to.deep.equal(kindsOf(real).sort())
          if (text === 'srvr' && mode === 'leader')
            for (const answer of [own, real]) expect(answer).to.include('Proposal sizes last/min/max: -1/-1/-1\n')
        }
    })

    it('a client that asks for SASL is answered alike, by servers without it', async () => {
      const answers = [sides.ours, sides.theirs].map(async side => {
        const client = await WireClient.connect(side.get('standalone')!.port)
        const { zxid, err, body } = await client.ask(OpCode.sasl, records.saslToken, { token: new Uint8Array(0) })
        await client.close()
        return { zxid, err, body: [...body] }
      })
      const [own, real] = await Promise.all(answers)
      expect(own).to.deep.equal(real)
    })
  })
})

function pairOf(line: string): [string, string] {
  const [key, value] = line.split('\t')
  return [key!, value ?? '']
}
