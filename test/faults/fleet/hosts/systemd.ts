/**
 * Stands in for systemd on several hosts, each with the unit examples/deploy/shop.service and a name in DNS.
 * It needs no root, and checks the writes under load. ../systemd/ runs the real one.
 */
import { equal, ok } from 'node:assert/strict'
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { checkBackup, checkMetrics, checkStatus, vivarium } from '../commands.ts'
import { exampleFile, installed } from '../example.ts'
import type { Instance } from '../instance.ts'
import { hasUsers, localized, type Machine, run } from '../site.ts'
import type { Trial } from '../trial.ts'

const OPERATOR = 'operator:only for this trial'
const lines = readFileSync(exampleFile('shop.service'), 'utf8').replaceAll('\\\n', ' ').split('\n')
/** The words of all lines with this key. Only `ExecStartPost` quotes anything. */
const words = (key: string) =>
  lines.filter(line => line.startsWith(`${key}=`)).flatMap(line => line.slice(key.length + 1).split(/ +/))
const setting = (key: string, preset = '') => words(key).at(-1) ?? preset

export async function systemd(trial: Trial): Promise<void> {
  const hosts = new Map<string, Machine>()
  trial.site.zone = name => (hosts.has(name) ? [hosts.get(name)!.address] : [])
  const boot = async (...names: string[]) => {
    for (const name of names) hosts.set(name, await trial.site.machine())
    await Promise.all(names.map(name => start(trial, name, hosts.get(name)!)))
  }
  await trial.step('first start', {}, () => boot('shop-1', 'shop-2', 'shop-3'))
  await trial.step('metrics, status and backup on a host', {}, async () => {
    const { name, machine, env: { VIVARIUM_SASL_FILE = '' } = {} } = trial.leader.launch
    // Without a namespace, the host's address stands for loopback.
    const env = { VIVARIUM_SASL_FILE, ...(machine.prefix.length === 0 && { VIVARIUM_SERVER: machine.address }) }
    const command = (words: readonly string[]) => vivarium({ name, machine, env }, words)
    await checkMetrics(trial)
    await checkStatus(command)
    await checkBackup(trial, command)
  })
  await trial.step('systemctl restart, host by host', {}, async () => {
    for (const instance of [...trial.running]) {
      await stop(instance)
      await start(trial, instance.launch.name, instance.launch.machine)
    }
  })
  await trial.step('the leader crashes', {}, async () => {
    const { name, machine } = trial.leader.launch
    await trial.leader.kill()
    equal(setting('Restart'), 'on-failure', 'the unit must restart after a crash, and not after a graceful leave')
    await pause(Number(setting('RestartSec', '0.1')) * 1000)
    await start(trial, name, machine)
  })
  await trial.step('a host returns with another address', {}, async () => {
    const { name, machine } = trial.leader.launch
    await stop(trial.leader)
    await machine.unplug()
    await boot(name)
  })
  await trial.step('two more hosts', {}, () => boot('shop-4', 'shop-5'))
  await trial.step('two voters retire', {}, () =>
    Promise.all([trial.leader, trial.withRole('following')[0]!].map(each => stop(each, 'SIGUSR2'))),
  )
}

/** Resolves when `systemctl start` would return. */
async function start(trial: Trial, name: string, machine: Machine): Promise<void> {
  const [states, credentials] = [join(trial.directory, name, 'lib'), join(trial.directory, name, 'credentials')]
  const state = join(states, setting('StateDirectory'))
  const [secret, operator] = words('LoadCredential').map(word => join(credentials, word.split(':')[0]!))
  const uid = setting('User', 'root') === 'root' ? 0 : 1000
  mkdirSync(state, { recursive: true })
  chmodSync(state, setting('StateDirectoryMode', '0755'))
  trial.writeSecret(secret!)
  writeFileSync(operator!, `${OPERATOR}\n`, { mode: 0o600 })
  if (hasUsers) for (const path of [state, secret!, operator!]) chownSync(path, uid, uid)
  const expand = (word: string) => word.replace('%H', name).replace('%S', states).replace('%d', credentials)
  const env = Object.fromEntries(words('Environment').map(word => expand(word).split('=')))
  const user = { uid, gid: uid, groups: [] }
  const instance = trial.start({ name, machine, command: installed(words('ExecStart')), env, user })
  const check = localized(words('ExecStartPost').join(' '), machine).replaceAll('$$', '$')
  ok(check.startsWith('-'), 'a failed ExecStartPost would stop a peer that waits for a majority')
  const [program, ...rest] = [...machine.prefix, 'sh', '-c', check.slice(1)]
  const { PATH } = process.env
  await run(program!, rest, { env: { PATH, MAINPID: String(instance.child.pid) } })
  instance.inService = true
}

function stop(instance: Instance, signal = setting('KillSignal', 'SIGTERM')): Promise<void> {
  return instance.stop(signal as NodeJS.Signals, Number(setting('TimeoutStopSec', '90')) * 1000)
}
