/** The flags of `vivarium bench`. plan.ts checks their values. */
import type { Call } from '../command.ts'
import { forceFlag } from '../output-file.ts'
import { serverFlags } from '../server-flags.ts'

export const benchFlags = {
  store: { help: 'starts the members by start() with a temporary store, as the manual deploys them' },
  voters: { value: 'N', help: 'members that vote, 1 to 7 (3)' },
  observers: { value: 'N', help: 'further members without a vote (0)' },
  transport: { value: 'NAME', kind: 'file', help: 'tcp, ipc, memory for one process, or a module of your own (tcp)' },
  disk: { optionalValue: 'FOLDER', help: 'keeps the log in LevelDB, below FOLDER or the temporary folder (none)' },
  'round-trip': { value: 'TIME', help: 'adds this to each round trip between members, like 2ms' },
  'in-flight': {
    value: 'N',
    help: 'calls at once in each member (1); with a rate their limit (1000; 8 with --server)',
  },
  rate: { value: 'N', help: 'starts N calls a second in all members together (at each answer; 50 with --server)' },
  size: { value: 'BYTES', help: 'the size of a value in the built-in loads, like 4096 or 4KiB (100)' },
  for: { value: 'TIME', help: 'measures each load for this time, after a warm-up (6s; 10s with --server)' },
  'kill-leader': { help: 'kills the leader after a third of that time' },
  p99: { value: 'TIME', help: 'exits with 1 if a p99 is longer, or if a call fails or cannot start' },
  out: { value: 'FILE', kind: 'file', help: 'writes a page of HTML with plots' },
  ...forceFlag,
  ...serverFlags,
  server: { ...serverFlags.server, help: "loads the running fleet at HOST:PORT,…, unix:SOCKET or a store's URL" },
} as const

export type BenchCall = Call<typeof benchFlags>
