/** A Bus over real sockets. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect } from 'chai'
import { type Client, connect as connectTo, json, raw, start } from '../../../lib/index.ts'
import { Bus, type BusOptions } from '../../../lib/recipes/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'
import { until } from '../../support/until.ts'

describe('Bus over TCP', () => {
  const closing: (() => unknown)[] = []
  let zk: Awaited<ReturnType<typeof start>>
  let [clientPort, busPort] = [0, 0]
  let warnings: string[]

  beforeEach(async () => {
    ;[clientPort, busPort] = (await freePorts(2)) as [number, number]
    warnings = []
    const quiet = () => undefined
    const logger = { debug: quiet, info: quiet, error: quiet, warn: (text: string) => warnings.push(text) }
    zk = await start({ env: { VIVARIUM_CLIENT_PORT: `${clientPort}`, VIVARIUM_BUS_PORT: `${busPort}` }, logger })
  })
  afterEach(async () => {
    for (const close of closing.splice(0).reverse()) await close()
    await zk.close()
  })

  async function open(client: Client<unknown>, path = '/bus', options: BusOptions = {}): Promise<Bus<unknown>> {
    const bus = await Bus.open(client, path, options)
    closing.push(() => bus.close())
    return bus
  }

  async function remote(): Promise<Client<unknown>> {
    const client = await connectTo(`127.0.0.1:${clientPort}`, { codec: json })
    closing.push(() => client.close())
    return client
  }

  async function listen(bus: Bus<unknown>): Promise<unknown[]> {
    const heard: unknown[] = []
    bus.messages$('news').subscribe(record => heard.push(record.type === 'message' ? record.value : record.type))
    await until('start', () => heard.length > 0)
    return heard
  }

  async function copyKeyTo(path: string): Promise<void> {
    const bytes = zk.withCodec(raw)
    await bytes.create(`${path}/key`, (await bytes.get('/bus/key')).value)
  }

  const addresses = async (path: string) => (await zk.getChildren(`${path}/instances`)).map(name => name.split('@')[1])

  for (const listens of [true, false])
    it(`lets a client of connect() that ${listens ? 'listens' : 'only dials'} publish, subscribe and request`, async () => {
      const [member, client] = [await open(zk), await open(await remote(), '/bus', { listen: listens })]
      const heard = [await listen(member), await listen(client)]
      const large = 'x'.repeat(2 ** 20 - 2)
      await member.serve('rooms', (key, request) => [key, request])
      await client.publish('news', large)
      expect(await client.request('rooms', 'a', 1)).to.deep.equal(['a', 1])
      for (const index of upTo(1000)) void member.publish('news', index)
      await until('the messages', () => heard.every(({ length }) => length === 1002))
      for (const each of heard) expect(each).to.deep.equal(['start', large, ...upTo(1000)])
    })

  it('lets timers run between the messages of a burst', async () => {
    const [member, client] = [await open(zk), await open(await remote())]
    const heard = await listen(member)
    member.messages$('news').subscribe(() => {
      for (const end = performance.now() + 0.2; performance.now() < end;);
    })
    let [before, most] = [0, 0]
    const timer = setInterval(() => {
      most = Math.max(most, heard.length - before)
      before = heard.length
    }, 1)
    closing.push(() => clearInterval(timer))
    for (const index of upTo(500)) void client.publish('news', index)
    await until('the messages', () => before === 501)
    expect(heard).to.deep.equal(['start', ...upTo(500)])
    // A slice of 2 ms ends at a multiple of 16 messages, however slow the machine is.
    expect(most).to.be.at.most(48)
  })

  it('shares the port of VIVARIUM_BUS_PORT among its buses, keeps them apart, and frees it', async () => {
    const [one, other] = [await open(zk, '/one'), await open(zk, '/other')]
    expect([await addresses('/one'), await addresses('/other')].flat()).to.deep.equal(
      Array(2).fill(`127.0.0.1:${busPort}`),
    )
    const heard = await listen(other)
    await (await open(await remote(), '/one', { listen: false })).publish('news', 'one')
    await one.close()
    await (await open(await remote(), '/other', { listen: false })).publish('news', 'other')
    await until('the messages', () => heard.length > 1)
    expect(heard).to.deep.equal(['start', 'other'])
    await other.close()
    expect((await once(connect(busPort, '127.0.0.1'), 'error'))[0].code).to.equal('ECONNREFUSED')
  })

  it('takes another port with a warning if that of the variable is in use, and refuses that of the option', async () => {
    const server = createServer().listen(busPort, '127.0.0.1')
    closing.push(() => server.close())
    await once(server, 'listening')
    expect(await resultOf(Bus.open(zk, '/bus', { port: busPort }))).to.equal('PORT_IN_USE')
    await open(zk)
    expect(await addresses('/bus'))
      .to.have.length(1)
      .and.not.include(`127.0.0.1:${busPort}`)
    expect(warnings.join()).to.include('a bus takes another port')
  })

  it('encrypts its messages, and refuses an instance with another key', async () => {
    const member = await open(zk)
    const [id] = (await zk.getChildren('/bus/instances'))[0]!.split('@')
    const heard = await listen(member)
    const seen: Buffer[] = []
    const proxy = createServer(from => {
      const to = connect(busPort, '127.0.0.1')
      for (const socket of [from, to])
        socket.on('data', (bytes: Buffer) => seen.push(bytes)).on('error', () => undefined)
      from.pipe(to).pipe(from)
    }).listen(0, '127.0.0.1')
    closing.push(() => proxy.close())
    await once(proxy, 'listening')
    const name = `${id}@127.0.0.1:${(proxy.address() as AddressInfo).port}`
    // Two further buses that find the member behind the proxy. One has its key.
    for (const path of ['/wrong', '/right']) await zk.create(`${path}/instances/${name}`, undefined, { parents: true })
    await copyKeyTo('/right')
    for (const path of ['/wrong', '/right']) await (await open(zk, path, { listen: false })).publish('news', path)
    await until('the messages', () => heard.length > 1)
    expect(heard).to.deep.equal(['start', '/right'])
    expect(Buffer.concat(seen).toString('latin1'))
      .to.include(id)
      .and.not.match(/news|right/)
  })

  it('replaces a deleted key without a gap, and ends the connections that have only the former one', async () => {
    const member = await open(zk)
    const [name] = await zk.getChildren('/bus/instances')
    const client = await open(await remote())
    const heard = await listen(client)
    await listen(member)
    await zk.create(`/former/instances/${name}`, undefined, { parents: true })
    await copyKeyTo('/former')
    const former = await open(zk, '/former', { listen: false })
    await until('the link', () => former.subscribers('news') === 1)
    await zk.delete('/bus/key')
    await until('the end of the link', () => former.subscribers('news') === 0, 15_000)
    const later = await open(await remote())
    await until('the links', () => later.subscribers('news') === 2)
    await member.publish('news', 1)
    await until('the message', () => heard.length > 1)
    expect(heard).to.deep.equal(['start', 1])
  })
})
