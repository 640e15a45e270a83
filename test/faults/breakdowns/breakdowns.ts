/**
 * Twelve ways to break an ensemble, and the cause that each must show. A cut is tried on leader and follower.
 * The faults touch only the members: a clock is that of one process, and a full disk is a small tmpfs of one process.
 */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HealthCode } from '../../../lib/index.ts'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import { makeAuthority } from '../../support/certificates.ts'
import { writtenBytes } from '../../support/written-bytes.ts'
import { WireClient } from '../../support/zookeeper/wire-client.ts'
import { mountsMissing } from '../disk-errors/disk-error-run.ts'
import { between } from '../harness/network.ts'
import { type Ensemble, type Member, type Start, timeUntil, WATCHES_WARN_ABOVE } from './ensemble.ts'

export interface Breakdown {
  readonly name: string
  readonly cause: HealthCode
  /** Why this machine cannot try it. */
  readonly missing?: () => string | undefined
  readonly isProxied?: boolean
  readonly start?: (member: Member, ensemble: Ensemble) => Start
  /** The member that breaks. @default a follower */
  readonly victim?: (ensemble: Ensemble) => Member
  /** Whose health, metrics and page must name the cause. @default the victim */
  readonly witness?: (ensemble: Ensemble) => Member
  /** The ten seconds begin when this resolves. */
  readonly strike: (victim: Member, ensemble: Ensemble) => Promise<void> | void
  /** The ensemble must be healthy afterwards. */
  readonly cure?: (victim: Member, ensemble: Ensemble) => Promise<void> | void
  /** Both ends of a refused link log it, since either may need the fix. Other causes are logged by one member. */
  readonly isOfTwoEnds?: boolean
}

const leader = ({ leader }: Ensemble) => leader
const follower = ({ follower }: Ensemble) => follower

const suffer =
  (fault: 'block' | 'setClock' | 'fillDisk'): Breakdown['strike'] =>
  ({ id }, ensemble) =>
    ensemble.process(id).order(fault)

async function restart(member: Member, ensemble: Ensemble, start: Start, meanwhile = () => {}): Promise<void> {
  await ensemble.process(member.id).stop('SIGTERM')
  meanwhile()
  await ensemble.start(member, start)
}

const slowSyncs = ['strace', '-D', '-f', '--seccomp-bpf', '-qq', '-o', '/dev/null', '-e', 'trace=fdatasync']
const SMALL_VOLUME = 'mount -t tmpfs -o size=16m tmpfs "$0" && exec "$@"'
const ownMounts = ['unshare', '--mount', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])]

const authority = makeAuthority()
const certified = (by = authority): Start => ({ tls: { ...by.issue({ names: ['ip:127.0.0.1'] }), ca: authority.cert } })

/** Zeroes the middle of the files of the log. */
function damage(dataDir: string): void {
  for (const name of readdirSync(join(dataDir, 'log')).filter(each => /\.(log|ldb)$/.test(each))) {
    const bytes = readFileSync(join(dataDir, 'log', name))
    const length = writtenBytes(name, bytes)
    writeFileSync(join(dataDir, 'log', name), bytes.fill(0, length >> 2, length >> 1))
  }
}

const cutOff: Omit<Breakdown, 'name'> = {
  cause: 'cut-off',
  isProxied: true,
  strike: ({ id }, { network, ids }) => network.cut(between(id, ids)),
  cure: (_, { network }) => network.cut([]),
}

export const breakdowns: readonly Breakdown[] = [
  {
    name: 'killed',
    cause: 'member-down',
    victim: leader,
    witness: follower,
    strike: ({ id }, ensemble) => ensemble.kill(id),
    cure: (victim, ensemble) => ensemble.start(victim),
  },
  {
    name: 'frozen',
    cause: 'member-silent',
    victim: leader,
    witness: follower,
    strike: ({ id }, ensemble) => ensemble.signal('SIGSTOP', id),
    cure: ({ id }, ensemble) => ensemble.signal('SIGCONT', id),
  },
  {
    name: 'slow-disk',
    cause: 'disk-slow',
    missing: () => (spawnSync(slowSyncs[0]!, [...slowSyncs.slice(1), 'true']).status === 0 ? undefined : 'no strace'),
    strike: (victim, ensemble) =>
      restart(victim, ensemble, { under: [...slowSyncs, '-e', 'inject=fdatasync:delay_enter=300000'] }),
  },
  {
    name: 'full-disk',
    cause: 'disk-full',
    missing: mountsMissing,
    start: ({ id }, ensemble) => ({ under: [...ownMounts, 'sh', '-c', SMALL_VOLUME, ensemble.volumeOf(id)] }),
    strike: suffer('fillDisk'),
  },
  {
    name: 'damaged-disk',
    cause: 'disk-damaged',
    async strike(victim, ensemble) {
      const hasWrites = async () => Number(/^zk_znode_count (\d+)$/m.exec(await victim.get('/metrics'))?.[1]) >= 30
      await timeUntil('the log has entries to damage', 60_000, hasWrites)
      await restart(victim, ensemble, {}, () => damage(ensemble.dataDirOf(victim.id)))
    },
    cure: () => {},
  },
  { ...cutOff, name: 'cut-off', victim: leader },
  { ...cutOff, name: 'cut-off-follower' },
  { name: 'clock-set', cause: 'clock-set', strike: suffer('setClock') },
  {
    name: 'wrong-list',
    cause: 'wrong-list',
    isOfTwoEnds: true,
    strike: (victim, ensemble) => {
      const { list, leader } = ensemble
      const members = Object.fromEntries(Object.entries(list).filter(([id]) => [victim.id, leader.id].includes(+id)))
      return restart(victim, ensemble, { options: { members } })
    },
  },
  {
    name: 'wrong-certificate',
    cause: 'wrong-certificate',
    isOfTwoEnds: true,
    start: () => certified(),
    strike: (victim, ensemble) => restart(victim, ensemble, certified(makeAuthority('another authority'))),
    cure: (victim, ensemble) => restart(victim, ensemble, certified()),
  },
  { name: 'blocked-event-loop', cause: 'event-loop-blocked', strike: suffer('block'), cure: () => {} },
  {
    name: 'too-many-watches',
    cause: 'too-many-watches',
    async strike({ clientPort }, { clients }) {
      const client = await WireClient.connect(clientPort, { timeOut: 40_000 })
      clients.push(client)
      for (let n = 0; n <= WATCHES_WARN_ABOVE; n++)
        client.send(OpCode.exists, records.watchRequest, { path: `/missing-${n}`, watch: true })
    },
  },
  {
    name: 'too-many-clients',
    cause: 'too-many-clients',
    async strike({ clientPort }, { clients }) {
      // One address may have 60 connections by default.
      for (let n = 0; n < 60; n++) clients.push(await WireClient.connect(clientPort, { timeOut: 40_000 }))
      clients.push(await WireClient.open(clientPort))
    },
  },
]
