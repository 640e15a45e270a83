/** Reaches both threads of a member through the inspector, so a measured release needs no support for it. */
import { once } from 'node:events'
import { Session } from 'node:inspector/promises'

/** Sends one command of the inspector's protocol to a thread. */
export type Thread = <R>(method: string, params?: object) => Promise<R>

/** The application's thread, and the peer's. One command at a time. */
export async function bothThreads(): Promise<Thread[]> {
  const session = new Session()
  session.connect()
  const application = session.post.bind(session) as Thread
  const attached = once(session, 'NodeWorker.attachedToWorker')
  await application('NodeWorker.enable', { waitForDebuggerOnStart: false })
  const { sessionId } = (await attached)[0].params
  const peer: Thread = async (method, params) => {
    const answered = once(session, 'NodeWorker.receivedMessageFromWorker')
    const message = JSON.stringify({ id: 1, method, params })
    await application('NodeWorker.sendMessageToWorker', { sessionId, message })
    return JSON.parse((await answered)[0].params.message).result
  }
  return [application, peer]
}

export interface Costs {
  /** Allocated on V8's heap. */
  readonly bytes: number
  readonly cpuMicros: number
}

/** Begins to count in a thread. Resolves with the function that ends the count. */
export async function countCosts(thread: Thread): Promise<() => Promise<Costs>> {
  const evaluate = (expression: string) =>
    thread<{ result: { value: Costs } }>('Runtime.evaluate', { expression, returnByValue: true })
  await evaluate(`void (globalThis.endCount = (${beginCount})())`)
  return async () => (await evaluate('endCount()')).result.value
}

/** Runs as source text in the thread. The bytes are the growth of the heap, and what each collection has freed. */
function beginCount(): () => Costs {
  const { GCProfiler, getHeapStatistics } = process.getBuiltinModule('node:v8')
  const { readFileSync } = process.getBuiltinModule('node:fs')
  const cpuMicros = (): number => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8'), 10) / 1000
  const profiler = new GCProfiler()
  const cpuBefore = cpuMicros()
  const bytesBefore = getHeapStatistics().used_heap_size
  profiler.start()
  return () => {
    const costs = { cpuMicros: cpuMicros() - cpuBefore, bytes: getHeapStatistics().used_heap_size - bytesBefore }
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      costs.bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
    return costs
  }
}

/** Begins a profile for Chrome's DevTools. That of the heap includes garbage. Resolves with the function to end it. */
export async function profile(thread: Thread, kind: 'cpu' | 'heap'): Promise<() => Promise<object>> {
  if (kind === 'cpu') {
    await thread('Profiler.enable')
    await thread('Profiler.start')
  } else {
    const withGarbage = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true }
    await thread('HeapProfiler.startSampling', { samplingInterval: 8192, ...withGarbage })
  }
  const stop = kind === 'cpu' ? 'Profiler.stop' : 'HeapProfiler.stopSampling'
  return async () => (await thread<{ profile: object }>(stop)).profile
}
