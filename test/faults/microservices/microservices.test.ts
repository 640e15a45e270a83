/** The services of examples/microservices as real processes. Needs a build. */
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { PYTHON } from '../../zookeeper/interop/services.ts'
import { EXAMPLE, Processes } from './processes.ts'
import { Shop, steps } from './shop.ts'

describe('a gateway, an order service and a worker', function () {
  this.timeout(120_000)
  this.bail(true)
  const folder = testFolder()
  let processes: Processes
  let shop: Shop

  before(async () => {
    processes = new Processes(folder)
    shop = new Shop(processes)
    await Promise.all([processes.scale('worker', 1), processes.scale('gateway', 2), processes.scale('orders', 2)])
  })
  afterEach(function () {
    if (this.currentTest?.isFailed()) console.log(processes.output().replaceAll(/^.*: shipped order .*\n/gm, ''))
  })
  after(() => processes.close())

  for (const [name, act] of steps) it(name, () => act(shop, processes))

  it('lets a worker in Python ship the orders and follow the setting, through a rollout', async function () {
    if (spawnSync(PYTHON, ['-c', 'import kazoo, puresasl']).status !== 0) {
      console.log('skipped: no kazoo: apt-get install python3-kazoo python3-pure-sasl')
      this.skip()
    }
    const [ports, VIVARIUM_SASL_FILE] = [await freePorts(2), join(folder, 'operator')]
    writeFileSync(VIVARIUM_SASL_FILE, 'operator:only for this test\n', { mode: 0o600 })
    const ZOOKEEPER = ports.map(port => `127.0.0.1:${port}`).join()
    await Promise.all([processes.scale('worker', 0), processes.scale('orders', 1)])
    await processes.replaceOldest('orders', { VIVARIUM_SASL_FILE, VIVARIUM_CLIENT_PORT: `${ports[0]}` })
    const python = processes.run('python', [PYTHON, join(EXAMPLE, 'worker.py')], { VIVARIUM_SASL_FILE, ZOOKEEPER })
    await shop.gracefully(async () => {
      expect(await shop.carrier()).to.equal('post')
      await processes.replaceOldest('orders', { VIVARIUM_SASL_FILE, VIVARIUM_CLIENT_PORT: `${ports[1]}` })
      await processes.vivarium('gateway', 'set', '/config/worker', '{"carrier":"ship"}', '--upsert', '--parents')
      await eventually(async () => expect(await shop.carrier()).to.equal('ship'))
    })
    await shop.allShipped()
    python.signal('SIGTERM')
    expect(await python.ended).to.deep.equal({ code: 0, signal: null })
  })
})

describe('the same services on disks', function () {
  this.timeout(120_000)
  this.bail(true)
  const folder = testFolder()
  let processes: Processes
  let shop: Shop

  before(async () => {
    processes = new Processes(folder, true)
    shop = new Shop(processes)
    await Promise.all([processes.scale('worker', 1), processes.scale('gateway', 2), processes.scale('orders', 2)])
  })
  after(() => processes.close())

  for (const [name, act] of steps) it(name, () => act(shop, processes))
})
