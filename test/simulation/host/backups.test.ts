/**
 * Backups of any member on virtual time, while members are killed, paused and cut off. BACKUP_SEEDS=1000 runs longer.
 * Each write sets `/a` and `/z` to its number. They lie in different records of a backup.
 * Sessions are local: opening an ordinary one is a write, which would hide a missing sync.
 */
import { expect } from 'chai'
import { Client } from '../../../lib/client/client.ts'
import { Checkpointer } from '../../../lib/host/log/checkpointer.ts'
import { op, text } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { addLarge, sink, znodesIn } from '../../support/peers/backups.ts'
import { codeOf } from '../../support/refusal.ts'
import { replaceMethod } from '../mutants/mutant.ts'

const { BACKUP_SEEDS = '6' } = process.env
const ROUNDS = 8
const IDS = [1, 2, 3, 4]

/** Resolves with the outcome of each backup. */
async function simulate(seed: number): Promise<string[]> {
  const peer = {
    localSessionsEnabled: true,
    reconfigEnabled: seed % 2 === 0,
    checkpointLogBytes: 1024,
    logEntriesKept: 1,
  }
  await using ensemble = await openEnsemble(3, { seed, observers: 1, peer })
  const random = new SeededRandom(seed, 'faults')
  const pick = <T>(values: readonly T[]): T => random.pick(values)
  const setup = await ensemble.client(1, { codec: text })
  await setup.multi([op.create('/a', '0'), op.create('/z', '0')])
  await addLarge(setup, 3)
  let [sent, acknowledged] = [0, 0]
  const write = async (): Promise<void> => {
    const number = ++sent
    await using zk = await ensemble.client(ensemble.leader(), { codec: text })
    await zk.multi([op.set('/a', `${number}`), op.set('/z', `${number}`)])
    acknowledged = number
  }
  const cutOff = (id: number): void => {
    ensemble.partition([IDS.filter(other => other !== id)])
    ensemble.clock.schedule(pick([50, 500, 15_000]), () => ensemble.heal())
  }
  const pause = async (id: number): Promise<void> => {
    ensemble.pause(id)
    await ensemble.advance(pick([50, 15_000]))
    ensemble.resume(id)
  }

  const outcomes: string[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const source = pick(IDS)
    if (pick([true, false])) cutOff(source)
    await codeOf(write())
    const [required, faultAt] = [acknowledged, pick([1, 2, 3, 4, 5])]
    const stream = sink(async count => {
      if (count === faultAt) await pick([cutOff, pause, (id: number) => ensemble.kill(id)])(pick(IDS))
      await codeOf(write())
    })
    const outcome = await codeOf(ensemble.run(ensemble.peers.get(source)!.backup(stream), 600_000))
    await judge(outcome, stream.bytes(), required, `seed ${seed}, round ${round}`)
    outcomes.push(outcome)
    for (const id of IDS) if (!ensemble.peers.has(id)) await ensemble.restart(id)
    ensemble.heal()
    await ensemble.until(() => [...ensemble.peers.values()].every(({ status }) => status.serving))
  }
  return outcomes
}

async function judge(outcome: string, bytes: Buffer, required: number, where: string): Promise<void> {
  expect(outcome, where).to.be.oneOf(['OK', 'CLOSED', 'CONNECTION_LOSS', 'SESSION_EXPIRED'])
  expect(await codeOf(znodesIn(bytes)), where).to.equal(outcome === 'OK' ? 'OK' : 'BACKUP_TRUNCATED')
  if (outcome !== 'OK') return
  const znodes = await znodesIn(bytes)
  const [a, z] = ['/a', '/z'].map(path => Number(znodes.get(path)?.data ?? -1))
  expect(a, `${where}: two moments`).to.equal(z)
  expect(a, `${where}: an acknowledged write is missing`).to.be.at.least(required)
}

async function campaign(): Promise<string[]> {
  const outcomes: string[] = []
  for (let seed = 1; seed <= Number(BACKUP_SEEDS); seed++) outcomes.push(...(await simulate(seed)))
  return outcomes
}

describe('backups under faults', function () {
  this.timeout(10_000 * Number(BACKUP_SEEDS))

  it('B1: are of one moment and have every acknowledged write, or fail as truncated files', async () => {
    const outcomes = await campaign()
    expect(outcomes.filter(outcome => outcome === 'OK').length).to.be.within(outcomes.length / 2, outcomes.length - 1)
  })

  const mutants = {
    'without a sync': () => replaceMethod(Client.prototype, 'sync', () => async () => 0n),
    'of an earlier checkpoint': () => replaceMethod(Checkpointer.prototype, 'take', () => async () => {}),
  }
  for (const [bug, apply] of Object.entries(mutants))
    it(`catch a mutant: a backup ${bug} @mutant`, async () => {
      const undo = apply()
      const found = await campaign().catch(String)
      undo()
      expect(found).to.match(/an acknowledged write is missing/)
    })
})
