/** What happens to the containers of examples/deploy/compose.yaml. */
import { equal, match, notEqual, ok } from 'node:assert/strict'
import { textOf } from '../../../docs/page-list.ts'
import { eventually } from '../../../support/until.ts'
import { LIMIT_MS, type Pod } from '../kubelets/cluster.ts'
import type { Load } from '../kubelets/load.ts'
import { type Engine, namesOf } from './engine.ts'

export interface Trial {
  readonly replicas: number
  /** Resolves with what undoes the fault after the measurement, if anything has to. */
  fault(engine: Engine, load: Load): Promise<unknown>
  /** Further settings of the service, and of the project. */
  readonly service?: object
  readonly project?: object
}

const NETWORK = 'deploy_default'
const cut = (engine: Engine, { name }: Pod) => engine.shell(`docker network disconnect ${NETWORK} ${name}`)
const connect = (engine: Engine, { name }: Pod) => engine.shell(`docker network connect ${NETWORK} ${name}`)
const up = (replicas: number, flags = '') => `docker compose up -d --scale shop=${replicas} ${flags}`
const typing = (commands: string) => (engine: Engine) => engine.shell(commands)
const downAndUp = typing(`docker compose down; ${up(2)}`)

/** The block of commands in that page that has the text. */
function commandsIn(page: string, text: string): string {
  const blocks = textOf(`docs/operating/${page}.md`).matchAll(/```sh\n([^`]+)```/g)
  return [...blocks].find(([, block]) => block!.includes(text))![1]!
}

/** The commands of the manual, on the files as they ship. main.ts has run `prepare.mjs`, which needs the registry. */
export async function followManual(engine: Engine): Promise<void> {
  await engine.shell(commandsIn('production', 'prepare.mjs').replace(/^(cd|node) .*\n/gm, ''))
  equal((await engine.look()).filter(({ isReady }) => isReady).length, 3)
  equal(await engine.shell('docker exec deploy-shop-1 stat -c %U /proc/1 /var/lib/shop'), 'node\nnode\n')
  match(await engine.shell(commandsIn('production', 'docker kill')), /\/orders\/1/)

  const logs = (pattern: RegExp, count: number) =>
    eventually(
      async () => ok(((await engine.shell('docker compose logs')).match(pattern)?.length ?? 0) >= count),
      LIMIT_MS,
      500,
    )
  await engine.shell(`docker compose up -d --wait\n${commandsIn('security', 'cat secret; }')}`)
  await logs(/read the secret file.* secrets=2/g, 3)
  await logs(/the store is encrypted.* secrets=2/g, 1)
  await engine.shell(commandsIn('security', 'head -n 1 secret'))
  await logs(/read the secret file.* secrets=1/g, 3)
  await engine.shell('docker compose down; docker compose up -d --wait')
  match(await engine.shell('curl -s "$(docker compose port shop 8080)/orders"'), /"1"/)
  ok(!(await engine.shell('docker compose logs')).includes('is on no volume'))

  await engine.shell(`docker compose down -v; sed '/store:\\/var/d' compose.yaml | docker compose -f - up -d`)
  await logs(/BAD_OPTIONS.*is on no volume/g, 3)
  ok(!(await engine.look()).some(({ isReady }) => isReady), 'a container serves with a store on no volume')
  await engine.shell('docker compose down -v')
}

/** Docker gives the lowest free address to the first container that asks. */
async function swapAddresses(engine: Engine): Promise<void> {
  const [first, second] = engine.pods.toSorted((a, b) => a.address!.localeCompare(b.address!)) as [Pod, Pod]
  for (const each of [first, second]) await cut(engine, each)
  for (const each of [second, first]) await connect(engine, each)
  notEqual((await engine.look()).find(({ name }) => name === first.name)!.address, first.address)
}

async function newBesideOld(engine: Engine): Promise<void> {
  const old = namesOf(engine.pods)
  await engine.shell(`${up(4, '--no-recreate --wait')}; docker stop ${old}; docker rm ${old}`)
}

async function removeHolder(engine: Engine, { holder }: Load) {
  await engine.shell(`docker rm -f ${holder.name}`)
}

async function freezeHolder(engine: Engine, load: Load) {
  const { holder } = load
  await engine.signal([holder], 'SIGSTOP')
  return () => engine.signal([holder], 'SIGCONT')
}

async function disconnectHolder(engine: Engine, { holder }: Load) {
  await cut(engine, holder)
  return () => connect(engine, holder)
}

async function crashAndRemove(engine: Engine): Promise<void> {
  await engine.shell(`docker rm -f ${namesOf(engine.pods)}`)
  await downAndUp(engine)
}

export const trials: Readonly<Record<string, Trial>> = {
  recreate: { replicas: 3, fault: typing(up(3, '--force-recreate')) },
  restart: { replicas: 3, fault: typing('docker compose restart') },
  'restart-engine': { replicas: 3, fault: engine => engine.restart() },
  'crash-holder': { replicas: 3, fault: (engine, { holder }) => engine.signal([holder], 'SIGKILL') },
  'disconnect-holder': { replicas: 3, fault: disconnectHolder },
  'swap-two-of-three': { replicas: 3, fault: swapAddresses },
  'crash-all': { replicas: 3, fault: engine => engine.signal(engine.pods, 'SIGKILL') },
  'five-to-one': { replicas: 5, fault: typing(up(1)) },
  'recreate-one': { replicas: 1, fault: typing(up(1, '--force-recreate')) },
  'down-and-up': { replicas: 2, fault: downAndUp },
  'new-beside-old': { replicas: 2, fault: newBesideOld },
  'remove-holder': { replicas: 2, fault: removeHolder },
  'freeze-holder': { replicas: 2, fault: freezeHolder },
  'swap-addresses': { replicas: 2, fault: swapAddresses },
  'crash-all-and-remove': { replicas: 2, fault: crashAndRemove },
  init: { replicas: 2, fault: downAndUp, service: { init: true } },
  'read-only': { replicas: 2, fault: downAndUp, service: { read_only: true, cap_drop: ['ALL'] } },
  'two-networks': {
    replicas: 3,
    fault: typing('docker compose restart'),
    service: { networks: ['front', 'back'] },
    project: { networks: { front: {}, back: {} } },
  },
}
