/** A bench on virtual time. Each check has an ensemble of its own, and each process is that of a member. */
import type { Client } from '../../../../lib/index.ts'
import { type ChannelEnsemble, openChannelEnsemble } from '../../../simulation/channels/channel-ensemble.ts'
import type { Bench, ChannelName } from '../bench.ts'
import type { Check } from '../suite.ts'

export type VirtualChannel = Exclude<ChannelName, 'Apache'>

const OPENERS = { 'in process': 'client', thread: 'threadClient', wire: 'connect' } as const
const EXPIRY_MS = 60_000

export async function runOnVirtualTime(check: Check, channel: VirtualChannel, seed: number): Promise<void> {
  await using ensemble = await openChannelEnsemble(3, { seed, peer: { historyKept: {}, thread: channel === 'thread' } })
  await check.run(benchOn(ensemble, channel), ensemble)
}

function benchOn(ensemble: ChannelEnsemble, channel: VirtualChannel): Bench {
  const clients = new Map<Pick<Client, 'close'>, number>()
  return {
    channel,
    clock: ensemble.clock,
    clockOf: id => ensemble.clockOf(id),
    async client(id, options) {
      const client = await ensemble[OPENERS[channel]](id, options)
      clients.set(client, id)
      return client
    },
    advance: ms => ensemble.advance(ms),
    settle: (ms = 200) => ensemble.advance(ms),
    until: condition => ensemble.until(condition),
    run: work => ensemble.run(work),
    cut: id => ensemble.partition([[id], [1, 2, 3].filter(other => other !== id)]),
    heal: () => ensemble.heal(),
    expiry: () => ensemble.advance(EXPIRY_MS),
    kill(id) {
      ensemble.kill(id)
      // Ends their leases. Nothing that they send leaves the dead process.
      for (const [client, process] of clients) if (process === id) void client.close()
    },
    restart: async id => void (await ensemble.restart(id)),
  }
}
