/** The same reconfig requests to Apache ZooKeeper and to vivarium: codes, texts, Stats and events must agree. */
import { expect } from 'chai'
import { connect, type ZooKeeperError, zookeeperCodes } from '../../../lib/index.ts'
import { formatZxid, sameZxid, ZERO } from '../../../lib/model/zxid.ts'
import { NO_ZXID, OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../lib/zookeeper/jute/reader.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import { WireClient } from '../../support/zookeeper/wire-client.ts'
import { line, ReconfigSide } from './reconfig-sides.ts'
import { absence } from './reference.ts'
import { SUPER } from './sequence.ts'

interface Step {
  readonly join?: string
  readonly leave?: string
  readonly members?: string
  readonly version?: 'present' | 'wrong'
  readonly anonymous?: true
}

const TWO = `${line(1)},${line(2)}`
const FOUR = line(4, 'observer')
const STEPS: readonly (readonly [Step, keyof typeof zookeeperCodes])[] = [
  [{ anonymous: true, join: 'some thing', version: 'wrong' }, 'BAD_VERSION'],
  [{ anonymous: true, join: 'some thing' }, 'BAD_ARGUMENTS'],
  [{ anonymous: true, join: line(4), leave: '1,2' }, 'BAD_ARGUMENTS'],
  [{ anonymous: true, join: line(4), leave: '1' }, 'NEW_CONFIG_NO_QUORUM'],
  [{ anonymous: true, join: FOUR }, 'NO_AUTH'],
  [{ leave: '1' }, 'BAD_ARGUMENTS'],
  [{ leave: '1,2' }, 'BAD_ARGUMENTS'],
  [{ leave: 'three' }, 'MARSHALLING_ERROR'],
  [{ join: FOUR.replace('.4', '.x') }, 'MARSHALLING_ERROR'],
  [{ join: FOUR.replace(/;.*/, '') }, 'BAD_ARGUMENTS'],
  [{ join: FOUR.replace('<e4>', '<p4>') }, 'BAD_ARGUMENTS'],
  [{ join: FOUR.replace('<e4>', 'port') }, 'BAD_ARGUMENTS'],
  [{ join: FOUR.replace(':<e4>:observer', '') }, 'BAD_ARGUMENTS'],
  [{ join: line(4, 'king') }, 'BAD_ARGUMENTS'],
  [{ join: `${FOUR}=1` }, 'BAD_ARGUMENTS'],
  [{ members: '' }, 'BAD_ARGUMENTS'],
  [{ members: line(2) }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},tickTime=1` }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},weight.1=2` }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},group.1=1` }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},group.1=1:2,group.2=2` }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},group.1=1:2,weight.1=much` }, 'MARSHALLING_ERROR'],
  [{}, 'OK'],
  [{ join: '', leave: ' 99, ,-1,1000' }, 'OK'],
  [{ join: FOUR, version: 'present' }, 'OK'],
  [{ join: ' 4 = localhost:<p4>:<e4>:OBSERVER;<c4> ', leave: '4' }, 'OK'],
  [{ join: line(4).replace(':participant', '') }, 'OK'],
  [{ leave: '4', version: 'present' }, 'OK'],
  [{ join: line(3) }, 'OK'],
  [{ members: `# all\n${line(3)}\n${TWO},${FOUR.replace(/;.*/, '')},version=7`, leave: 'ignored' }, 'OK'],
  [{ members: `${TWO},${line(3)},group.2=3:2,group.1=1,weight.2=3` }, 'OK'],
  [{ leave: '3' }, 'BAD_ARGUMENTS'],
  [{ members: `${TWO},${line(3)}`, version: 'present' }, 'OK'],
  [{ leave: '3' }, 'OK'],
]

async function answersOf(side: ReconfigSide) {
  const open = () => WireClient.connect(side.port('<c2>'), { timeOut: 60_000 })
  const [admin, anonymous] = [await open(), await open()]
  const listOf = (text: string | undefined) => (text === undefined ? null : side.withPorts(text))
  const read = async () => {
    const { body } = await anonymous.ask(OpCode.getData, records.watchRequest, {
      path: '/zookeeper/config',
      watch: true,
    })
    return records.dataResponse.read(new JuteReader(body))
  }
  const answers = []
  try {
    await admin.ask(OpCode.auth, records.authPacket, { type: 0, scheme: 'digest', auth: Buffer.from(SUPER) })
    for (const [step] of STEPS) {
      const versions = { present: (await read()).stat.mzxid, wrong: { ...ZERO, counter: 7 }, any: NO_ZXID }
      const { err, body, zxid } = await (step.anonymous ? anonymous : admin).ask(
        OpCode.reconfig,
        records.reconfigRequest,
        {
          joiningServers: listOf(step.join),
          leavingServers: listOf(step.leave),
          newMembers: listOf(step.members),
          curConfigId: versions[step.version ?? 'any'],
        },
      )
      const { data, stat } = await read()
      // Our epochs come from the clock, so the version in the text has more digits.
      const version = formatZxid(stat.mzxid).slice(2)
      const text = side.withNames(Buffer.from(data!).toString()).replace(version, 'MZXID')
      if (err === 0) expect(records.dataResponse.read(new JuteReader(body))).to.deep.equal({ data, stat })
      const events = anonymous.events.map(({ type, path }) => `${type} ${path}`)
      const dataLength = stat.dataLength - version.length
      const shown = { ...stat, dataLength, mtime: stat.mtime > 0, mzxid: sameZxid(stat.mzxid, zxid) }
      answers.push({ step, err, text, stat: shown, events })
    }
  } finally {
    await Promise.all([admin.close(), anonymous.close()])
  }
  return answers
}

describe('reconfig beside Apache ZooKeeper', function () {
  this.timeout(180_000)
  const [apache, vivarium] = [new ReconfigSide(), new ReconfigSide()]

  before(async function () {
    if (absence() !== undefined) {
      console.log(`      skipped: ${absence()}`)
      this.skip()
    }
    await vivarium.start('vivarium')
    await apache.start('apache')
  })
  after(() => Promise.all([apache.stop(), vivarium.stop()]))

  it(`C25: answers ${STEPS.length} requests alike`, async () => {
    const theirs = await answersOf(apache)
    expect(await answersOf(vivarium)).to.deep.equal(theirs)
    expect(theirs.map(({ err }) => err)).to.deep.equal(STEPS.map(([, code]) => zookeeperCodes[code]))
  })

  for (const [name, side] of Object.entries({ apache, vivarium }))
    it(`is made by connect(): ${name}`, async () => {
      const auth = [{ scheme: 'digest', credentials: SUPER }]
      await using zk = await connect(side.withPorts('127.0.0.1:<c2>/app'), { auth, sessionTimeoutMs: 60_000 })
      const before = await zk.memberList()
      const [address, clientAddress] = [side.withPorts('tcp://127.0.0.1:<p4>'), side.withPorts('127.0.0.1:<c4>')]
      const entry = { address, clientAddress, role: 'observer', electionPort: side.port('<e4>') } as const
      const grown = await zk.reconfigure({ join: { 4: entry }, version: before.version })
      expect(grown.members).to.deep.equal({ ...before.members, 4: entry })
      const zoned = await zk.reconfigure({ join: { 4: { ...entry, zone: 'b' } } }).then(
        ({ members }) => members[4]!.zone,
        ({ code }: ZooKeeperError) => code,
      )
      expect(zoned).to.equal(side === apache ? 'UNIMPLEMENTED' : 'b')
      expect((await zk.reconfigure({ members: before.members })).members).to.deep.equal(before.members)
    })
})
