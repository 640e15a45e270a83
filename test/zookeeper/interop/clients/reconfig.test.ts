/** kazoo and zkCli change the members of `vivarium serve`. The file of server 4 has the others and itself. */
import { execFile, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { connect, digestOf } from '../../../../lib/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import { VivariumServer } from '../servers/vivarium-server.ts'
import { PYTHON } from '../services.ts'
import { jvmFlags } from './access.ts'
import { ZkCli, zkCliAbsence } from './zk-cli.ts'

const SETTINGS = ['initLimit=15', 'syncLimit=10', 'reconfigEnabled=true', `superDigest=${digestOf('super:secret')}`]

describe("reconfig of ZooKeeper's clients", function () {
  this.timeout(180_000)
  let servers: VivariumServer[] = []
  let lines: string[]
  let cli: ZkCli | undefined
  const hostOf = (id: number) => `127.0.0.1:${servers[id - 1]!.port}`

  async function idsAt(id: number): Promise<string> {
    await using zk = await connect(hostOf(id), { timeout: 120_000 })
    return Object.keys((await zk.memberList({ fresh: true })).members).join()
  }

  before(async function () {
    const hasKazoo = spawnSync(PYTHON, ['-c', 'import kazoo']).status === 0
    const why = hasKazoo ? zkCliAbsence() : 'no kazoo: apt-get install python3-kazoo'
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
    const [ids, ports] = [[1, 2, 3, 4], await freePorts(12)]
    lines = ids.map(id => `server.${id}=127.0.0.1:${ports.pop()}:${ports.pop()}:participant;127.0.0.1:${ports[id - 1]}`)
    // As the line of a member without an electionPort.
    lines[1] = lines[1]!.replace(/\d+:participant/, '0:participant')
    servers = ids.map(id => {
      const dynamic = join(temporaryFolder(), `zoo.cfg.dynamic.${id}`)
      writeFileSync(dynamic, lines.slice(0, Math.max(3, id)).join('\n'))
      return new VivariumServer({ id, port: ports[id - 1]!, lines: [...SETTINGS, `dynamicConfigFile=${dynamic}`] })
    })
    for (const server of servers) server.start()
    for (const id of ids) expect(await idsAt(id)).to.equal('1,2,3')
  })
  after(() => Promise.all([cli?.kill(), ...servers.map(server => server.stop())]))

  it('kazoo adds and removes a voter, one request right after the other', async () => {
    await promisify(execFile)(PYTHON, ['test/zookeeper/interop/clients/kazoo_reconfig.py', hostOf(1), lines[3]!])
  })

  it('zkCli replaces a voter, and the change outlasts a restart with the old files', async () => {
    cli = new ZkCli(hostOf(1), jvmFlags('plain'))
    await cli.connected()
    await cli.ask('addauth digest super:secret')
    const [version, hosts] = (await cli.ask('config -c')).split(' ')
    expect(hosts!.split(',')).to.have.members([1, 2, 3].map(hostOf))
    expect(await cli.ask(`reconfig -v ${version} -add ${lines[3]}`)).to.include(`configuration:\n${lines.join('\n')}`)
    expect(await cli.ask(`reconfig -v ${version} -remove 4`)).to.include('version No is not valid')
    const whole = [...lines, 'group.1=1:2:3:4', 'weight.1=2']
    expect(await cli.ask(`reconfig -members ${whole.join()}`)).to.include(whole.join('\n'))
    await cli.ask(`reconfig -members ${lines.join()}`)
    expect(await cli.ask('reconfig -remove 3')).to.include(`${lines[1]}\n${lines[3]}\nversion=`)
    await cli.kill()

    expect(await idsAt(4)).to.equal('1,2,4')
    await Promise.all(servers.map(server => server.kill()))
    for (const id of [1, 4]) servers[id - 1]!.start()
    expect(await idsAt(1)).to.equal('1,2,4')
  })
})
