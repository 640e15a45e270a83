/**
 * Stands in for PM2 in fork mode, with examples/deploy/ecosystem.config.cjs. As PM2 does, it starts one instance after
 * the other, numbers them in NODE_APP_INSTANCE, and stops them with SIGINT. The defaults are PM2's.
 * test/release/frameworks/pm2.ts runs the real PM2 in cluster mode.
 */
import { ok } from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { exampleFile, installed } from '../example.ts'
import { HTTP_PORT, type Instance } from '../instance.ts'
import type { Trial } from '../trial.ts'

export async function pm2(trial: Trial): Promise<void> {
  const [app] = createRequire(import.meta.url)(exampleFile('ecosystem.config.cjs')).apps
  const { wait_ready = false, listen_timeout = 3000, kill_timeout = 1600, restart_delay = 0 } = app
  const inTrial = (value: string) => (value.startsWith('/') ? join(trial.directory, value) : value)
  const env = Object.fromEntries(Object.entries<string>(app.env).map(([key, value]) => [key, inTrial(value)]))
  trial.writeSecret(inTrial(app.env.VIVARIUM_SECRET_FILE))
  writeFileSync(inTrial(app.env.VIVARIUM_SASL_FILE), 'operator:password\n')
  const machine = trial.site.ownMachine()
  const instances: Instance[] = []
  const announced = new Set<Instance>()

  const start = async (index: number) => {
    const instance = trial.start({
      name: `${app.name}-${index}`,
      machine,
      command: installed(['node', app.script]),
      env: { ...env, NODE_APP_INSTANCE: String(index) },
      httpPort: HTTP_PORT + index,
      ipc: true,
    })
    instances[index] = instance
    const ready = once(instance.child, 'message').then(([message]) => message === 'ready' && announced.add(instance))
    trial.background(trial.admit(instance))
    if (wait_ready) await Promise.race([ready, pause(listen_timeout)])
  }
  const grow = async (count: number) => {
    while (instances.length < count) await start(instances.length)
  }

  await trial.step('pm2 start', {}, () => grow(app.instances))
  await trial.step('pm2 restart, one at a time', {}, async () => {
    for (const [index, instance] of instances.entries()) {
      ok(announced.has(instance), `${instance.launch.name} has not reported ready to PM2`)
      await instance.stop('SIGINT', kill_timeout)
      await start(index)
    }
  })
  await trial.step('the leader crashes', {}, async () => {
    await trial.leader.kill()
    await pause(restart_delay)
    await start(instances.indexOf(trial.leader))
  })
  await trial.step('pm2 scale to 5', {}, () => grow(5))
  await trial.step('pm2 delete of the last two', {}, () =>
    Promise.all(instances.splice(3).map(each => each.stop('SIGINT', kill_timeout))),
  )
}
