/** Stands in for Docker Compose or ECS: each process has a network namespace and an address of its own. */
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { openStore } from '../../../../lib/store/open-store.ts'
import type { Store } from '../../../../lib/store/store.ts'
import type { Minio } from '../../../support/stores/minio.ts'
import type { Instance } from '../instance.ts'
import type { Trial } from '../trial.ts'
import { GATEWAY, Gateway } from './gateway.ts'
import { MEMBER, type Platform, type Undo, type Variables } from './platform.ts'

const GRACE_MS = 35_000
/** Root would ignore the mode of the store's directory. */
const WITHOUT_OVERRIDE = ['setpriv', '--bounding-set=-dac_override,-dac_read_search', '--inh-caps=-all']
/** Containers share no temporary folder, so none sees the locks of another there, except in `HOST_TMP`. */
const OWN_TEMPORARY_FOLDER = [
  'sh',
  '-c',
  'mount -t tmpfs none /dev/shm && TMPDIR=$(printenv HOST_TMP || echo /dev/shm) exec "$@"',
  'container',
]
/** A member refuses a store in its container's own file system. */
const WITH_VOLUME = [
  'sh',
  '-c',
  'if [ -n "$VOLUME" ]; then mount --bind "$VOLUME" "$VOLUME"; fi && exec "$@"',
  'container',
]

export async function onFiles(trial: Trial): Promise<Platform> {
  const directory = join(trial.directory, 'store')
  const url = pathToFileURL(directory).href
  const refuses = async () => {
    await chmod(directory, 0)
    return () => chmod(directory, 0o700)
  }
  await mkdir(directory)
  // Outside a container, members with such a store listen at loopback. The test has its own `/run`.
  await writeFile('/run/.containerenv', '')
  return new Containers(trial, await openStore(url), { refuses }, { VIVARIUM_STORE: url, VOLUME: directory })
}

export async function onS3(trial: Trial, server: Minio, prefix: string): Promise<Platform> {
  const url = `s3://${server.bucket}/${prefix}`
  const gateway = new Gateway(server.port)
  await gateway.open()
  Object.assign(process.env, server.env)
  const faults = { slow: async () => gateway.fail('slow'), down: async () => gateway.fail('down') }
  const env = { ...server.env, AWS_ENDPOINT_URL_S3: `http://${GATEWAY}:${gateway.port}`, VIVARIUM_STORE: url }
  return new Containers(trial, await openStore(url), faults, env)
}

class Containers implements Platform {
  readonly store: Store
  readonly faults: Platform['faults']
  readonly #trial: Trial
  readonly #env: Variables
  #variables: Variables = {}
  #started = 0

  constructor(trial: Trial, store: Store, faults: Platform['faults'], env: Variables) {
    const secretFile = join(trial.directory, 'secret')
    this.store = store
    this.faults = faults
    this.#trial = trial
    this.#env = { ...env, VIVARIUM_SECRET_FILE: secretFile }
    trial.writeSecret(secretFile)
    trial.site.zone = name => (name === 'shop-peers' ? [...trial.running].map(each => each.launch.machine.address) : [])
  }

  async configure(variables: Variables): Promise<void> {
    this.#variables = variables
  }

  /** The oldest instances stop first, because those have the votes. */
  async scale(count: number): Promise<void> {
    const running = [...this.#trial.running]
    await (count < running.length ? stop(running.slice(0, running.length - count)) : this.#add(count - running.length))
  }

  async rollOut(variables = this.#variables): Promise<void> {
    this.#variables = variables
    for (const old of [...this.#trial.running]) {
      await this.#add(1)
      await stop([old])
    }
  }

  async recreate(): Promise<void> {
    const { size } = this.#trial.running
    await this.scale(0)
    await this.scale(size)
  }

  async crash(instances: readonly Instance[]): Promise<Undo> {
    await Promise.all(instances.map(each => each.kill()))
    await Promise.all(instances.map(each => each.launch.machine.unplug()))
    return () => this.#add(instances.length)
  }

  async #add(count: number): Promise<void> {
    const trial = this.#trial
    const machines = await Promise.all(Array.from({ length: count }, () => trial.site.machine()))
    const command = [...OWN_TEMPORARY_FOLDER, ...WITH_VOLUME, ...WITHOUT_OVERRIDE, ...MEMBER]
    const launch = { command, env: { ...this.#env, ...this.#variables }, ipc: true }
    await Promise.all(
      machines.map(machine => trial.admit(trial.start({ ...launch, name: `shop-${++this.#started}`, machine }))),
    )
  }
}

async function stop(instances: readonly Instance[]): Promise<void> {
  await Promise.all(instances.map(each => each.stop('SIGTERM', GRACE_MS).then(() => each.launch.machine.unplug())))
}
