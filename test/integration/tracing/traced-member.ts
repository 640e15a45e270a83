/**
 * Member 2 of two, in a process of its own, with the bridge. It prints each span as JSON, and ends with its input.
 * Its arguments are the ports of both members.
 */
import { once } from 'node:events'
import { SimpleSpanProcessor, type SpanExporter, TracerProvider } from '@opentelemetry/sdk-trace'
import { Peer } from '../../../lib/index.ts'
import { bridgeTracing } from '../../../lib/monitoring/opentelemetry/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'

const [one, two] = process.argv.slice(2).map(Number)
const printer: SpanExporter = {
  export(spans, done) {
    for (const span of spans) {
      const { name, attributes, parentSpanContext } = span
      const { traceId, traceState } = span.spanContext()
      console.log(
        JSON.stringify({
          name,
          attributes,
          traceId,
          state: traceState?.serialize(),
          parent: parentSpanContext?.spanId,
        }),
      )
    }
    done({ code: 0 })
  },
  shutdown: async () => undefined,
}
bridgeTracing({
  tracerProvider: new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: printer })] }),
})
const members = { 1: `tcp://127.0.0.1:${one}`, 2: `tcp://127.0.0.1:${two}` }
const peer = await Peer.open({ id: 2, dataDir: ':memory:', members, transport: tcp({ port: two! }) })
console.log('open')
await once(process.stdin.resume(), 'end')
await peer.close()
