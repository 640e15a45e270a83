/** `bridgeTracing` with the SDK of OpenTelemetry. */
import { tracingChannel } from 'node:diagnostics_channel'
import { context, createTraceState, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { expect } from 'chai'
import { type Client, connect, Peer } from '../../../lib/index.ts'
import { bridgeTracing, type TracingBridgeOptions } from '../../../lib/monitoring/opentelemetry/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { root } from '../../support/built.ts'
import { bundled } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'

const PARENT = {
  traceId: 'a'.repeat(32),
  spanId: 'b'.repeat(16),
  traceFlags: 1,
  traceState: createTraceState('shop=7'),
}
const below = <R>(parent: typeof PARENT, act: () => R) => context.with(trace.setSpanContext(ROOT_CONTEXT, parent), act)
const hasSubscribers = () =>
  ['call', 'leader'].some(name => Reflect.get(tracingChannel(`vivarium:${name}`), 'hasSubscribers'))

describe('bridgeTracing', () => {
  const exporter = new InMemorySpanExporter()
  const tracerProvider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] })
  const names = () => exporter.getFinishedSpans().map(({ name }) => name)
  let peer: Peer
  let zk: Client
  let stop = (): void => undefined
  const start = (options?: TracingBridgeOptions): void => {
    stop = bridgeTracing({ tracerProvider, ...options })
  }
  before(async () => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
    peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    zk = await peer.client()
    await zk.create('/a')
  })
  afterEach(() => {
    stop()
    exporter.reset()
  })
  after(async () => {
    context.disable()
    await peer.close()
  })

  it("makes a call the child of the active span, and the leader's span the child of the call", async () => {
    start()
    const { mzxid } = await below(PARENT, () => zk.set('/a', new Uint8Array(1)))
    const [atLeader, call] = exporter.getFinishedSpans()
    const common = {
      'db.system.name': 'vivarium',
      'vivarium.session': `0x${zk.session.id.toString(16)}`,
      'vivarium.path': '/a',
      'vivarium.outcome': 'ok',
      'vivarium.zxid': `0x${mzxid.toString(16)}`,
    }
    expect(call).to.include({ name: 'vivarium set', kind: SpanKind.CLIENT })
    expect(call!.attributes).to.deep.equal({ ...common, 'db.operation.name': 'set' })
    expect(call!.parentSpanContext).to.include({ spanId: PARENT.spanId })
    expect(atLeader).to.include({ name: 'vivarium leader setData', kind: SpanKind.SERVER })
    const own = { 'db.operation.name': 'setData', 'vivarium.leader': 1, 'vivarium.from': 1 }
    expect(atLeader!.attributes).to.deep.equal({ ...common, ...own })
    expect(atLeader!.parentSpanContext).to.include({ traceId: PARENT.traceId, spanId: call!.spanContext().spanId })
    const ms = ([seconds, ns]: readonly [number, number]) => seconds * 1000 + ns / 1e6
    expect(ms(atLeader!.startTime)).to.be.closeTo(ms(call!.startTime), ms(call!.duration) + 1000)
    expect(ms(atLeader!.duration)).to.be.within(0, ms(call!.duration))
  })

  it('marks a failure with its code, and leaves out paths with paths: false', async () => {
    start({ paths: false })
    await zk.create('/a').catch(() => undefined)
    expect(names()).to.have.length(2)
    for (const { status, attributes } of exporter.getFinishedSpans()) {
      expect(status).to.deep.equal({ code: SpanStatusCode.ERROR, message: 'create: NODE_EXISTS' })
      expect(attributes).to.include({ 'error.type': 'NODE_EXISTS', 'vivarium.outcome': 'not-applied' })
      expect(attributes).not.to.have.property('vivarium.path')
    }
  })

  it('sends no context for a call that is not sampled, or that lacks a required parent', async () => {
    start({ requireParentSpan: true })
    const { start: atLeader } = tracingChannel('vivarium:leader')
    let count = 0
    const counter = (): void => void count++
    atLeader.subscribe(counter)
    await below({ ...PARENT, traceFlags: 0 }, () => zk.sync())
    await zk.sync()
    await below(PARENT, () => zk.sync())
    atLeader.unsubscribe(counter)
    expect([count, names()]).to.deep.equal([1, ['vivarium leader sync', 'vivarium sync']])
  })

  it('ends the spans in flight after it is stopped, and then leaves no subscriber', async () => {
    start()
    const call = zk.sync()
    stop()
    await Promise.all([call, zk.get('/a')])
    expect([names(), hasSubscribers()]).to.deep.equal([['vivarium sync'], false])
  })

  it('does nothing without a provider, and refuses wrong options', async () => {
    stop = bridgeTracing()
    await zk.sync()
    stop()
    expect(() => bridgeTracing(Object.create({ paths: 1 }))).to.throw('paths must be true or false')
    expect(() => bridgeTracing({ paths: 1, tracer: 1, tracerProvider: null } as never)).to.throw(
      /^BAD_OPTIONS: .*paths must .*tracer is not an option.*tracerProvider must /,
    )
    expect([names(), hasSubscribers()]).to.deep.equal([[], false])
  })

  it("continues the trace of a connect() client through a follower, in the leader's process", async () => {
    const ports = await freePorts(2)
    const args = [bundled(`${import.meta.dirname}/traced-member.ts`), ...ports.map(String)]
    // Of two members with equal logs, the one with the higher id leads.
    const leader = new RunningProgram(process.execPath, args, { cwd: root, input: true })
    const members = { 1: `tcp://127.0.0.1:${ports[0]}`, 2: `tcp://127.0.0.1:${ports[1]}` }
    const transport = tcp({ port: ports[0]! })
    try {
      await leader.line(/^open$/)
      await using follower = await Peer.open({
        id: 1,
        dataDir: ':memory:',
        members,
        transport,
        clientPort: { port: 0 },
      })
      await follower.serving({ timeout: 60_000 })
      await using remote = await connect(`127.0.0.1:${follower.clientPort!.port}`)
      start()
      await below(PARENT, () => remote.create('/far'))
      expect(names()).to.deep.equal(['vivarium create'])
      const [call] = exporter.getFinishedSpans()
      const span = JSON.parse((await leader.line(/^\{.*/))[0])
      const parent = call!.spanContext().spanId
      expect(span).to.include({ name: 'vivarium leader create', traceId: PARENT.traceId, parent, state: 'shop=7' })
      const zxid = call!.attributes['vivarium.zxid']
      expect(span.attributes).to.include({ 'vivarium.leader': 2, 'vivarium.from': 1, 'vivarium.zxid': zxid })
    } finally {
      await leader.kill()
    }
  }).timeout(90_000)
})
