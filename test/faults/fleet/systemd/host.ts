/**
 * A host with the real systemd as its process 1, and the service `shop`, installed as the manual says.
 * It works only inside the namespaces of ../../network/namespaces.ts, and ends with them at the latest.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import { eventually } from '../../../support/until.ts'
import { exampleFile } from '../example.ts'
import { checkout, type Machine, node, run, Site } from '../site.ts'

const GROUP = 'VIVARIUM_TEST_CGROUP'
const LOG = '/var/log/shop.log'
export const SECRET = 'only for the tests under systemd'

/** The reason to skip, or undefined. */
export function systemdMissing(): string | undefined {
  if (!existsSync('/lib/systemd/systemd')) return 'systemd is not installed; run .ci/install systemd'
  if (process.getuid!() !== 0) return 'systemd needs root'
  return spawnSync('findmnt', ['-t', 'cgroup2']).status === 0 ? undefined : 'systemd needs a mount of cgroup2'
}

/** Call it outside the namespaces. The control group of the hosts would outlast those, so its disposal removes it. */
export function makeControlGroup(): AsyncDisposable {
  const [mount] = execFileSync('findmnt', ['-nt', 'cgroup2', '-o', 'TARGET'], { encoding: 'utf8' }).split('\n')
  const group = join(mount!, `vivarium-test-${process.pid}`)
  mkdirSync(group)
  process.env[GROUP] = group
  const remove = (folder: string): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true }))
      if (entry.isDirectory()) remove(join(folder, entry.name))
    rmdirSync(folder)
  }
  return { [Symbol.asyncDispose]: () => eventually(() => remove(group)) }
}

export class Host {
  readonly name: string
  readonly machine: Machine
  readonly #process: ChildProcess
  /** Of its systemd, as the test sees it. */
  #pid = 0

  constructor(name: string, machine: Machine) {
    this.name = name
    this.machine = machine
    const group = join(process.env[GROUP]!, machine.address)
    mkdirSync(group)
    const inGroup = ['-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', group]
    const unshare = ['unshare', '--mount', '--pid', '--uts', '--ipc', '--cgroup', '--kill-child', '--mount-proc']
    const boot = [join(import.meta.dirname, 'boot.sh'), name, checkout, node]
    this.#process = spawn('sh', [...inGroup, ...machine.prefix, ...unshare, ...boot], { stdio: ['ignore', 2, 2] })
  }

  /** Resolves when the unit of the manual is installed. */
  async boot(): Promise<void> {
    const { pid } = this.#process
    await eventually(async () => {
      this.#pid = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'))
      // Before boot.sh has ended, a command would still see the files of the machine.
      if (readFileSync(`/proc/${this.#pid}/comm`, 'utf8') !== 'systemd\n') throw new Error('systemd has not begun')
      await this.systemctl('is-active', 'multi-user.target')
    })
    await this.run('useradd', '--system', 'shop')
    await this.run('ln', '-s', '/srv/checkout/dist/examples/deploy', '/srv/shop')
    this.write('/etc/shop/secret', `${SECRET}\n`)
    this.write('/etc/shop/operator', `operator:${SECRET}\n`)
    this.write('/run/units/service.d/log.conf', `[Service]\nStandardOutput=append:${LOG}\n`)
    this.write(LOG, '')
    await this.install(readFileSync(exampleFile('shop.service'), 'utf8'))
  }

  /** Replaces the unit `shop`. */
  async install(unit: string): Promise<void> {
    this.write('/run/units/shop.service', unit)
    await this.systemctl('daemon-reload')
  }

  write(file: string, content: string): void {
    const path = `/proc/${this.#pid}/root${file}`
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }

  /** The output of all runs of the service. */
  get log(): string {
    return readFileSync(`/proc/${this.#pid}/root${LOG}`, 'utf8')
  }

  /** Resolves with the output. Rejects unless the exit code is 0. */
  async run(...command: string[]): Promise<string> {
    const { PATH } = process.env
    return (await run('nsenter', ['--all', `--target=${this.#pid}`, ...command], { env: { PATH } })).stdout.trim()
  }

  systemctl(...args: string[]): Promise<string> {
    return this.run('systemctl', ...args)
  }

  /** A property of the unit, such as `MainPID`. */
  show(property: string): Promise<string> {
    return this.systemctl('show', '--value', `--property=${property}`, 'shop')
  }

  kill(signal: NodeJS.Signals): Promise<string> {
    return this.systemctl('kill', '--kill-whom=main', `--signal=${signal}`, 'shop')
  }

  async end(): Promise<void> {
    if (this.#process.kill('SIGKILL')) await once(this.#process, 'exit')
  }
}

/** Call it in `describe`. The hosts of a test end after it, and print their logs if it has failed. */
export function hosts(): (...names: string[]) => Promise<Host[]> {
  const all: Host[] = []
  const site = new Site(temporaryFolder())
  site.zone = name => all.filter(host => host.name === name).map(({ machine }) => machine.address)
  before(() => site.open())
  after(() => site.close())
  afterEach(async function () {
    if (this.currentTest?.isFailed()) for (const { name, log } of all) console.log(`--- ${name}\n${log}`)
    await Promise.all(all.splice(0).map(host => host.end()))
  })
  return async (...names) => {
    const added: Host[] = []
    for (const name of names) added.push(new Host(name, await site.machine()))
    all.push(...added)
    await Promise.all(added.map(host => host.boot()))
    return added
  }
}
