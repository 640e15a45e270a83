/** Moves from Apache ZooKeeper that go wrong, and the remedies that the messages name. */
import { EventEmitter, once } from 'node:events'
import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect } from 'chai'
import { serve } from '../../../lib/cli/commands/ops/run-server.ts'
import { otherCharsets } from '../../../lib/cli/migration/zookeeper/java-charsets.ts'
import { wordsOf } from '../../../lib/cli/shell/words.ts'
import { Peer } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { ApacheEnsemble, apacheAbsence } from '../../support/zookeeper/apache-ensemble.ts'
import { connectAsOwner, exits } from './trees.ts'
import { filesOf } from './written-by-apache.ts'

const PATH = '/größe-€'
const EMPTY = /would serve an empty tree.*: vivarium (import .*)/

describe('a move from a ZooKeeper whose JVM has the charset ISO 8859-1', function () {
  this.timeout(180_000)
  const folder = testFolder()
  const running: Member[] = []

  /** `vivarium serve` with a copy of ZooKeeper's directory. */
  class Member {
    readonly dataDir = testFolder('a member ')
    readonly log: string[] = []
    readonly server: string
    readonly #events = new EventEmitter()
    #stop: (() => Promise<void>) | undefined

    constructor(id: number, port: number, ...lines: string[]) {
      this.server = `127.0.0.1:${port}`
      cpSync(join(folder, 'source'), this.dataDir, { recursive: true })
      writeFileSync(join(this.dataDir, 'myid'), `${id}`)
      const own = [`dataDir=${this.dataDir}`, `clientPort=${port}`, 'clientPortAddress=127.0.0.1']
      writeFileSync(join(this.dataDir, 'zoo.cfg'), [...own, ...lines].join('\n'))
      running.push(this)
    }

    start(): void {
      const write = (message: string): void => {
        this.log.push(message)
        this.#events.emit('line')
      }
      const logger = { debug() {}, info: write, warn: write, error: write }
      const stop = new AbortController()
      this.log.length = 0
      const ended = serve(join(this.dataDir, 'zoo.cfg'), { say: write, logger, signal: stop.signal }).catch(error =>
        write(error.message),
      )
      this.#stop = () => Promise.resolve(stop.abort()).then(() => ended)
    }

    async stop(): Promise<void> {
      await this.#stop?.()
    }

    async line(pattern: RegExp): Promise<RegExpExecArray> {
      while (!this.log.some(line => pattern.test(line))) await once(this.#events, 'line')
      return pattern.exec(this.log.find(line => pattern.test(line))!)!
    }

    moveDataAway(): void {
      renameSync(join(this.dataDir, 'vivarium'), join(this.dataDir, 'old'))
    }

    async hasImport(): Promise<void> {
      expect((await exits(0, ['get', PATH, '--server', this.server])).stdout).to.equal('hello')
      expect(this.log.join()).to.not.match(EMPTY)
    }
  }

  before(async function () {
    if (apacheAbsence() !== undefined) {
      console.log(`    skipped: ${apacheAbsence()}`)
      this.skip()
    }
    const apache = await ApacheEnsemble.start({
      size: 1,
      lines: ['preAllocSize=64'],
      jvmFlags: ['-Dfile.encoding=ISO-8859-1'],
    })
    try {
      await using zk = await connectAsOwner(apache.connectString)
      await zk.create(PATH, Buffer.from('hello'))
      await zk.close()
      cpSync(join(apache.server(1).dataDir, 'version-2'), join(folder, 'source', 'version-2'), { recursive: true })
    } finally {
      await apache.stop()
    }
  })
  afterEach(() => Promise.all(running.splice(0).map(member => member.stop())))

  it('refuses a forgotten import, with a command that works', async () => {
    const logDir = join(folder, 'logs')
    const member = new Member(7, (await freePorts(1))[0]!, `dataLogDir=${logDir}`)
    mkdirSync(join(logDir, 'version-2'), { recursive: true })
    for (const log of filesOf(member.dataDir, 'log')) renameSync(log, join(logDir, 'version-2', basename(log)))
    member.start()
    const [, command] = await member.line(EMPTY)
    expect((await exits(0, wordsOf(command!))).stderr).to.include('the tree has the digest')
    member.start()
    await member.hasImport()
  })

  it('refuses all members of an ensemble without an import, and lets them join the one that has it', async () => {
    const ports = await freePorts(6)
    const servers = [1, 2, 3].map(id => `server.${id}=127.0.0.1:${ports[id + 2]}:1`)
    const members = [1, 2, 3].map(id => new Member(id, ports[id - 1]!, 'initLimit=10', 'syncLimit=5', ...servers))
    for (const member of members) member.start()
    const [, , [, command] = []] = await Promise.all(members.map(member => member.line(EMPTY)))
    expect(members.filter(({ dataDir }) => existsSync(join(dataDir, 'vivarium')))).to.deep.equal([])
    await exits(0, wordsOf(command!))
    for (const member of members) member.start()
    for (const member of members) await member.hasImport()
  })

  it("is refused by Peer.open until ZooKeeper's directory is imported", async () => {
    const dataDir = join(folder, 'opened')
    cpSync(join(folder, 'source'), dataDir, { recursive: true })
    const refusal = await Peer.open({ id: 1, dataDir }).catch(error => error)
    expect(refusal.code).to.equal('DATA_CORRUPT')
    const command = /vivarium (import .* --yes)/.exec(refusal.message)![1]!
    await exits(0, wordsOf(command.replace('--id ID', '--id 1').replace('--ensemble NAME', '--ensemble shop')))
    await using peer = await Peer.open({ id: 1, dataDir, ensemble: 'shop' })
    expect(await (await peer.client()).exists(PATH)).to.include({ dataLength: 5 })
  })

  it('names the remedy for an import on all members', async () => {
    const ports = await freePorts(6)
    const servers = [1, 2, 3].map(id => `server.${id}=127.0.0.1:${ports[id + 2]}:1`)
    const members = [1, 2, 3].map(id => new Member(id, ports[id - 1]!, 'initLimit=10', 'syncLimit=5', ...servers))
    for (const { dataDir } of members)
      expect((await exits(0, ['import', dataDir, '--data-dir', dataDir, '--yes'])).stderr).to.include('one member only')
    for (const member of members) member.start()
    await members[0]!.line(/1, 2, 3 were declared the origin.*stop all members, and move the data away on all but one/)
    await Promise.all(members.map(member => member.stop()))
    for (const member of members.slice(1)) member.moveDataAway()
    for (const member of members) member.start()
    for (const member of members) await member.hasImport()
  })
})

describe('the charsets of a JVM', () => {
  it('have the bytes of their standards, and a question mark for what they lack', () => {
    const encoded = [...otherCharsets()].map(encode => Buffer.from(encode('/ö€я中')).toString('hex'))
    // ASCII, ISO 8859-1, windows-1252, ISO 8859-15, windows-1251 and Shift JIS.
    const expected = ['2f3f3f3f3f', '2ff63f3f3f', '2ff6803f3f', '2ff6a43f3f', '2f3f88ff3f', '2f3f3f84919286']
    expect(encoded).to.include.members(expected)
  })
})
