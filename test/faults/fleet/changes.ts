/**
 * Changes of members and addresses, and the failovers that they are compared with.
 * Only the end or the removal of a leader may cost an election.
 */
import { equal } from 'node:assert/strict'
import type { Instance } from './instance.ts'
import { Members, PEER_PORT } from './members.ts'
import type { Trial } from './trial.ts'

const unnoticed = { within: 'failover', electionsMax: 0 } as const
const oneElection = { within: 'failover', electionsMax: 1 } as const
const GONE_MS = 3000

async function found(trial: Trial, count: 3 | 5, voters: 3 | 5 | 7, replaceAfterMs = 60_000): Promise<Members> {
  const members = new Members(trial, {
    join: `dns://peers:${PEER_PORT}`,
    bootstrap: { expect: count },
    autopilot: { voters, replaceAfterMs, promoteAfterMs: 300 },
  })
  await trial.step(`first start of ${count}`, { voters: count }, () => members.add(count))
  return members
}

async function restart(trial: Trial, instances: readonly Instance[]): Promise<void> {
  await Promise.all(instances.map(each => each.kill()))
  await Promise.all(instances.map(({ launch }) => trial.admit(trial.start(launch))))
}

/**
 * The baseline, measured at the fleet's largest size: all its processes share the cores.
 * A killed process closes its connections, so this is the fastest kind of failover.
 */
async function failovers(trial: Trial, voters = 3): Promise<void> {
  for (let round = 0; round < 2; round++)
    await trial.step('kill -9 of the leader', { measures: 'failover', voters }, () => restart(trial, [trial.leader]))
}

/** A list of members and peer.reconfigure(), without autopilot. */
export async function reconfigure(trial: Trial): Promise<void> {
  const members = new Members(trial, { reconfigEnabled: true })
  const machines = await members.machines(7)
  const listOf = (ids: readonly number[], role: 'participant' | 'observer' = 'participant') =>
    Object.fromEntries(ids.map(id => [id, { address: `tcp://${machines[id - 1]!.address}:${PEER_PORT}`, role }]))
  const start = (ids: readonly number[], list: ReturnType<typeof listOf>) =>
    Promise.all(ids.map(id => members.start(`member-${id}`, machines[id - 1]!, { id, members: list })))
  const first = listOf([1, 2, 3])
  await trial.step('first start of 3', {}, () => start([1, 2, 3], first))
  for (const voters of [5, 7]) {
    await trial.step(`${voters - 2} → ${voters}`, { ...unnoticed, voters }, async () => {
      const ids = [voters - 1, voters]
      await members.reconfigure(trial.leader, { join: listOf(ids, 'observer') })
      await start(ids, { ...first, ...listOf(ids, 'observer') })
      await members.reconfigure(trial.withRole('following')[0]!, { join: listOf(ids) })
    })
  }
  await failovers(trial, 7)
  await trial.step('7 → 3 in one change, without the leader', oneElection, async () => {
    const followers = trial.withRole('following')
    const going = [trial.leader, ...followers.slice(0, 3)]
    await members.reconfigure(followers.at(-1)!, { leave: going.map(each => trial.statuses.get(each)!.id) })
    await members.remove(going, 'SIGTERM')
  })
}

export async function resize(trial: Trial): Promise<void> {
  const members = await found(trial, 3, 7)
  for (const voters of [5, 7])
    await trial.step(`${voters - 2} → ${voters}`, { ...unnoticed, voters }, () => members.add(2))
  await failovers(trial, 7)
  // Each leader may hand over to a member that is itself still leaving.
  await trial.step('7 → 3: the leader and 3 more leave gracefully', { ...oneElection, electionsMax: 4 }, () =>
    members.remove([trial.leader, ...trial.withRole('following').slice(0, 3)], 'SIGUSR2'),
  )
}

export async function replace(trial: Trial): Promise<void> {
  const members = await found(trial, 3, 3)
  await failovers(trial)
  for (const old of [...trial.running]) {
    await trial.step(`${old.launch.name} is replaced`, old === trial.leader ? oneElection : unnoticed, async () => {
      await members.add(1)
      await members.remove([old], 'SIGUSR2')
    })
  }
}

export async function addresses(trial: Trial): Promise<void> {
  const members = await found(trial, 3, 3)
  await failovers(trial)
  const move = async (instances: readonly Instance[]) => {
    const machines = await members.machines(instances.length)
    await members.remove(instances, 'SIGKILL')
    await Promise.all(instances.map(({ launch }, index) => members.start(launch.name, machines[index]!)))
    const ids = instances.map(each => trial.statuses.get(each)!.id)
    await trial.eventually(async () => {
      for (const instance of trial.running) {
        const listed = new Map((await instance.status()).members.map(({ id, address }) => [id, address]))
        for (const [index, id] of ids.entries()) equal(listed.get(id), `tcp://${machines[index]!.address}:${PEER_PORT}`)
      }
    })
  }
  for (const each of [...trial.running])
    await trial.step(`${each.launch.name} moves`, each === trial.leader ? oneElection : unnoticed, () => move([each]))
  await trial.step('kill -9 and restart of all', { measures: 'restart', outage: true }, () =>
    restart(trial, [...trial.running]),
  )
  await trial.step('all move at once', { within: 'restart' }, () => move([...trial.running]))
}

/** Two rounds kill four of five voters, which the fleet survives only if they are replaced. */
export async function half(trial: Trial): Promise<void> {
  const members = await found(trial, 5, 5, GONE_MS)
  await trial.step('5 more start', { ...unnoticed, voters: 5 }, () => members.add(5))
  await failovers(trial, 5)
  for (let round = 0; round < 2; round++) {
    const victims = [trial.leader, trial.withRole('following')[0]!, ...trial.withRole('observing').slice(0, 3)]
    await trial.step('kill -9 of 5 of 10, with leader and a voter', { ...oneElection, voters: 5 }, () =>
      members.remove(victims, 'SIGKILL'),
    )
    await trial.step('5 new ones start', { ...unnoticed, voters: 5 }, () => members.add(5))
  }
}
