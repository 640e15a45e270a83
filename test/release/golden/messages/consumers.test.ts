/** The reports and queries of consumers as release 0.5 sends them. Its clients and members run beside later ones. */
import { expect } from 'chai'
import { json } from '../../../../lib/index.ts'
import { jsonFrames } from '../../../../lib/platform/transport/json-frame.ts'
import { decodeReportFrame } from '../../../../lib/platform/transport/report-frame.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

const CONSUMER = {
  ...{ kind: 'settings', path: '/config', service: 'orders', release: '0.5.0', newest: { name: '', version: 3 } },
  findings: [{ kind: 'overridden', name: 'a', at: '/config', field: 'a', why: 'APP_A' }],
}
const REPORT = { number: 7, total: 1, id: 1, consumer: CONSUMER, copy: { zxid: '0x1', znodes: 0 } }
const QUERY = { path: '/config', since: '0x1' }

const pathOf = (name: string, value: object) =>
  `/zookeeper/vivarium-peer/${name}/${btoa(JSON.stringify(value)).replaceAll('/', '_')}`

describe('a consumer of release 0.5', () => {
  let ensemble: Ensemble
  afterEach(() => ensemble?.close())

  it('is listed, and its list fits a frame between members', async () => {
    ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1)
    await zk.get(pathOf('consumer', REPORT))
    const instance = {
      id: zk.session.id.toString(16).padStart(16, '0'),
      name: 'member 1',
      service: 'orders',
      number: 7,
    }
    const instances = [{ ...instance, consumers: [{ ...CONSUMER, isCurrent: true }] }]
    const list = { instances, uninvolved: ['member 1'], watchers: 0 }
    expect(json.decode((await zk.get(pathOf('consumers', QUERY))).value!)).to.deep.equal(list)
    for (const content of [{ query: QUERY }, { list }]) {
      const frame = { consumers: { from: 1, to: 2, round: 1, ...content } }
      expect(decodeReportFrame(jsonFrames('report').encode(JSON.stringify(frame)))).to.deep.equal(frame)
    }
  })
})

describe('a question of release 0.6', () => {
  let ensemble: Ensemble
  afterEach(() => ensemble?.close())

  it('may be answered with a hidden path', () => {
    const consumer = { ...CONSUMER, findings: [{ kind: 'unused', name: 'a' }], isCurrent: true, isHidden: true }
    const instances = [{ id: '0000000000000001', name: 'member 1', number: 7, consumers: [consumer] }]
    const frame = { consumers: { from: 1, to: 2, round: 1, list: { instances, uninvolved: [], watchers: 0 } } }
    expect(decodeReportFrame(jsonFrames('report').encode(JSON.stringify(frame)))).to.deep.equal(frame)
  })

  it('is read and answered, and fits a frame between members', async () => {
    ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1)
    const read = async (path: string) => json.decode((await zk.get(path)).value!)
    const candidate = [
      { path: '/config', data: 'e30=' },
      { path: '/config/a', data: null },
      { path: '/config/b', texts: [{ key: 'b.c', field: ['c'], text: '1' }] },
    ]
    const check = { query: QUERY, question: { id: 'q', candidate } }
    const answer = { findings: [{ kind: 'refused', name: 'a' }], types: [{ key: 'b.c', type: 'number' }] }
    const state = async (asked: object) => (await read(pathOf('check', asked))).instances[0].consumers[0]
    await zk.get(pathOf('consumer', { ...REPORT, answers: true }))
    expect(await state(check)).to.include({ question: 'open' })
    expect(await read('/zookeeper/vivarium-peer/question/1/q')).to.deep.equal(candidate)
    await zk.get(pathOf('answer', { consumer: 1, question: 'q', ...answer }))
    expect(await state(check)).to.deep.include({ question: 'answered', ...answer })

    const forKeys = { query: QUERY, question: { id: 'keys', candidate: [] } }
    const keys = { keys: [{ name: 'a', type: 'list', from: 'environment', variable: 'APP_A' }], keysTotal: 1 }
    await state(forKeys)
    await zk.get(pathOf('answer', { consumer: 1, question: 'keys', findings: [], ...keys }))
    expect(await state(forKeys)).to.deep.include(keys)
    const frame = { consumers: { from: 1, to: 2, round: 1, ...check } }
    expect(decodeReportFrame(jsonFrames('report').encode(JSON.stringify(frame)))).to.deep.equal(frame)
  })
})

describe('a list of release 0.7', () => {
  it('may name members whose settings have ended, and say more about a type', () => {
    const types = [{ key: 'a', type: 'boolean', usual: 'string', misreadsText: true }]
    const instances = [{ id: '0000000000000001', name: 'member 1', consumers: [{ ...CONSUMER, types }] }]
    const list = { instances, uninvolved: [], watchers: 0, ended: ['member 1'] }
    const frame = { consumers: { from: 1, to: 2, round: 1, list } }
    expect(decodeReportFrame(jsonFrames('report').encode(JSON.stringify(frame)))).to.deep.equal(frame)
  })
})
