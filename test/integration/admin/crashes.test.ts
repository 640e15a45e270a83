/** What the admin page, `vivarium admin` and `vivarium status` say after kill -9 of an instance. Needs a build. */
import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { Browser, installedBrowser } from '../../support/browser.ts'
import { root } from '../../support/built.ts'
import { onBuild } from '../../support/children.ts'
import { RunningCommand, vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { cleanUp, later, Site, TOKEN } from '../../support/peers/admin-site.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

const SERVICE = `
  import { createServer } from 'node:http'
  import { start } from 'vivarium'
  import { adminHandler } from 'vivarium/http'

  const zk = await start({ stopOnSignal: true, service: 'shop' })
  await zk.sync()
  const server = createServer(adminHandler(zk, { token: '${TOKEN}' }))
  server.listen(0, '127.0.0.1', () => console.log('member', zk.peer.id, 'at', server.address().port))`

async function startInstance(env: NodeJS.ProcessEnv) {
  const program = new RunningProgram(process.execPath, onBuild(SERVICE), { cwd: root, env, lineWaitMs: 60_000 })
  later(() => program.kill())
  const [, id, port] = await program.line(/^member (\d+) at (\d+)$/)
  return { program, id: Number(id), site: new Site(`http://127.0.0.1:${port}/`) }
}

const withSecret = () => ({ VIVARIUM_SECRET: randomBytes(24).toString('hex'), VIVARIUM_ADDRESS: '127.0.0.1' })
const withVoters = (site: Site, count: number) =>
  site.viewWhere('ensemble', ({ members, quorum }) => members.length === count && quorum?.caughtUp.length === count)

describe('a member that ends without a stop', function () {
  this.timeout(180_000)
  afterEach(cleanUp)

  async function startFleet(size: number) {
    const env = { ...withSecret(), VIVARIUM_STORE: pathToFileURL(testFolder()).href }
    const instances = [await startInstance(env)]
    while (instances.length < size) instances.push(await startInstance(env))
    await withVoters(instances[0]!.site, size)
    const status = () => vivarium(['status', '--server', env.VIVARIUM_STORE], { env })
    return { env, instances, status }
  }

  it('stays on the page and in the commands after its removal, and one that stops is not named', async () => {
    const { env, instances, status } = await startFleet(3)
    const [leader, own, stopping] = instances
    stopping!.program.signal('SIGTERM')
    await stopping!.program.ended
    expect(await withVoters(own!.site, 2)).to.deep.include({ verdict: 'healthy', crashes: [] })
    expect((await status()).stdout).not.to.include('crashed')

    await startInstance(env)
    await withVoters(own!.site, 3)
    const killedAt = Date.now()
    await leader!.program.kill()
    const { verdict, crashes } = await withVoters(own!.site, 2)
    expect([verdict, crashes.map(({ id, service }) => [id, service])]).to.deep.equal([
      'degraded',
      [[leader!.id, 'shop']],
    ])
    expect(crashes[0]!.at).to.be.within(killedAt, Date.now())
    const { lanes } = await own!.site.view('elections')
    const roles = lanes.find(({ name }) => name === `Member ${leader!.id}`)!.changes.map(({ role }) => role)
    expect(roles.slice(-2)).to.deep.equal(['leading', 'crashed'])

    const line = new RegExp(`^crashed: member ${leader!.id} \\(shop at tcp://\\S+\\) ended without a stop at \\S+Z$`)
    expect((await status()).lines.filter(each => each.startsWith('crashed')).join('\n')).to.match(line)
    const admin = new RunningCommand(['admin', '--port', '0', '--server', env.VIVARIUM_STORE], { env })
    later(() => admin.end())
    const [, url, token] = /(http\S+)#token=(\S+)/.exec(await admin.line(/#token=/))!
    const remote = await new Site(url!, token).viewWhere('ensemble', ({ members }) => members.length === 2)
    expect([remote.verdict, remote.crashes.map(({ id }) => id)]).to.deep.equal(['degraded', [leader!.id]])
  })

  it('is named with its host after all its witnesses have been replaced', async () => {
    const { env, instances } = await startFleet(2)
    let [killed, last] = instances
    await killed!.program.kill()
    for (const _ of [1, 2]) {
      const next = await startInstance(env)
      await withVoters(next.site, 2)
      last!.program.signal('SIGTERM')
      await last!.program.ended
      last = next
    }
    const { crashes } = await withVoters(last!.site, 1)
    expect(crashes.map(({ id, host }) => [id, host])).to.deep.equal([[killed!.id, hostname()]])
  })

  it('is shown in a browser, and nothing looks current once the server of the page has crashed too', async function () {
    const file = installedBrowser()
    if (file === undefined) {
      console.log('      skipped: Chromium is not installed')
      this.skip()
    }
    const [killed, own] = (await startFleet(2)).instances
    const browser = new Browser(file)
    later(() => browser.close())
    const page = await browser.open(`${own!.site.url}#token=${TOKEN}`)
    await page.shows('All is well')
    await killed!.program.kill()
    await eventually(() => own!.site.viewWhere('ensemble', ({ members }) => members.length === 1), 60_000)
    await page.until(`/Member ${killed!.id} \\(shop, .*\\) ended without a stop at/.test(document.body.innerText)`)
    await page.shows('Needs attention')
    await own!.program.kill()
    await page.shows('This screen has not been updated since')
    const answers = "[...document.querySelectorAll('.verdict .answer')].map(each => each.textContent)"
    expect(await page.evaluate(answers)).to.deep.equal(['Unknown'])
  })

  it('is named after it has returned with its data directory', async () => {
    const [ports, folder, secret] = [await freePorts(3), testFolder(), withSecret()]
    const VIVARIUM_JOIN = ports.map(port => `tcp://127.0.0.1:${port}`).join()
    const start = (port: number) =>
      startInstance({
        ...secret,
        VIVARIUM_JOIN,
        VIVARIUM_PEER_PORT: `${port}`,
        VIVARIUM_DATA_DIR: join(folder, `${port}`),
      })
    const [own, stopping, killed] = await Promise.all(ports.map(start))
    await withVoters(own!.site, 3)
    stopping!.program.signal('SIGTERM')
    await stopping!.program.ended
    await start(ports[1]!)
    await withVoters(own!.site, 3)
    await killed!.program.kill()
    await start(ports[2]!)
    const { crashes } = await withVoters(own!.site, 3)
    expect(crashes.map(({ id }) => id)).to.deep.equal([killed!.id])
  })
})
