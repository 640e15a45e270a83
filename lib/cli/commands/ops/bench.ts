/** `vivarium bench`. Its parts are in cli/bench/. */
import { benchFlags } from '../../bench/flags.ts'
import { command } from '../../command.ts'

export const bench = command({
  name: 'bench',
  knownAs: ['benchmark'],
  summary: 'measures rates and latencies, on members that it starts or on a running fleet',
  details: `A LOAD is read, write, lock, subscribers (these four), update, or a module like this:

  export async function setup(zk) {}     // optional; runs in each member, one after the other
  export default async (zk, n) => {}     // one call; each has another n
  export async function teardown(zk) {}  // optional; an error fails the run

One of the flags from --voters to --for may be a list, like --voters 3,5,7. That gives a curve.
Only --server selects a running fleet; no variable does. The run ends if no call ends within --timeout.`,
  operands: [{ name: 'LOAD', kind: 'file', optional: true, repeats: true }],
  flags: benchFlags,
  outsideShell: true,
  examples: [
    'vivarium bench',
    'vivarium bench orders.mjs --store --rate 200 --kill-leader --out failover.html',
    'vivarium bench write --store --disk --in-flight 1,8,64',
    'vivarium bench lock --server zk1:2181,zk2:2181,zk3:2181 --p99 50ms',
  ],
  exitCodes: { 1: 'a load does not start, throws or hangs, or it misses --p99' },
  run: async call => (await import('../../bench/run-bench.ts')).runBench(call),
})
