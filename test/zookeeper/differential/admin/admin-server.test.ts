/**
 * Compares the commands of the AdminServer with ZooKeeper's: the same names with the same kinds of values.
 * Where nothing can differ, the text must be equal.
 */
import { expect } from 'chai'
import { bothSides, MODES } from '../both-sides.ts'
import { jsonShape } from './json-shapes.ts'

/** Statistics that a peer does not keep, or for which it has no equivalent. */
const STATISTICS = [
  ...['fsync_threshold_exceed_count', 'provider_null', 'auth_failed_count'],
  ...['non_mtlsremote_conn_count', 'non_mtlslocal_conn_count'],
]
const LACKING: Readonly<Record<string, readonly string[]>> = {
  server_stats: STATISTICS,
  stats: STATISTICS,
  // A peer keeps no statistics for a link.
  observers: [
    'established',
    'queued_packets',
    'queued_packets_size',
    'packets_received',
    'packets_sent',
    'requests',
    'last_zxid',
  ],
  // All of these repeat the one address that `all_addresses` has.
  zabstate: [
    ...['empty', 'wildcard_addresses', 'all_ports', 'all_host_strings', 'reachable_address', 'all_reachable_addresses'],
    ...['all_reachable_addresses_or_all', 'reachable_or_one', 'one'],
  ],
}

/** The answers to these are equal, character by character. */
const EQUAL = [
  ...[
    'ruok',
    'is_read_only',
    'isro',
    'get_trace_mask',
    'set_trace_mask',
    'set_trace_mask?traceMask=-7',
    'stmk?traceMask=x',
  ],
  ...['watch_summary', 'nothing', 'RUOK', 'ruok/', 'observer_connection_stat_reset'],
]
const ALIKE = [
  ...['configuration', 'connections', 'dirs', 'dump', 'hash', 'last_snapshot', 'leader', 'server_stats', 'stats'],
  ...['voting_view', 'zabstate', 'observers', 'watches', 'watches_by_path', 'connection_stat_reset', 'stat_reset'],
]

describe('the AdminServer, beside that of Apache ZooKeeper', function () {
  this.timeout(120_000)
  const sides = bothSides()

  for (const mode of MODES) {
    describe(mode, () => {
      const both = (what: string): Promise<[string, string]> =>
        Promise.all([asked(sides.ours.get(mode)!.adminPort, what), asked(sides.theirs.get(mode)!.adminPort, what)])
      const objects = async (what: string) =>
        (await both(what)).map(text => JSON.parse(text)) as [Record<string, unknown>, Record<string, unknown>]

      for (const what of EQUAL) {
        it(`${what} is answered to the letter`, async () => {
          const [own, real] = await both(what)
          expect(own).to.equal(real)
        })
      }

      for (const what of ALIKE) {
        it(`${what} says the same`, async () => {
          const [own, real] = (await both(what)).map(text => jsonShape(JSON.parse(text), new Set(LACKING[what])))
          expect(own).to.deep.equal(real)
        })
      }

      it('monitor has figures of the same kinds, and none of its own', async () => {
        const [own, real] = await objects('monitor')
        const { server_state } = own
        expect(server_state).to.equal(mode)
        for (const [name, value] of Object.entries(own))
          expect([name, typeof value]).to.deep.equal([name, typeof real[name]])
      })

      it('environment calls by the same names what a process has without a JVM', async () => {
        const [own, real] = (await objects('environment')).map(Object.keys) as [string[], string[]]
        expect(own.filter(key => key !== 'node.version')).to.deep.equal(real.filter(key => !key.startsWith('java.')))
      })
    })
  }
})

async function asked(port: number, what: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/commands/${what}`)
  expect([response.status, response.headers.get('content-type')]).to.deep.equal([200, 'application/json'])
  return response.text()
}
