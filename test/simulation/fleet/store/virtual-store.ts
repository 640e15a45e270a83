/**
 * A store on virtual time, with faults, and the platform's word on processes.
 * A call travels to the store, takes effect there, and its answer travels back. Either way may take any time.
 */
import type { OwnLock } from '../../../../lib/store/process-locks.ts'
import type {
  Guard,
  InPlaceWrites,
  NameRange,
  ProcessState,
  Row,
  RowWrites,
  Store,
  StoredObject,
} from '../../../../lib/store/store.ts'
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../../lib/testing/virtual/timeline.ts'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'

/**
 * - `locks`: the end of a process is known at once, as on `file://`.
 * - `kubelet`: it is reported after a second, and the pod is missing some seconds later.
 * - `none`: the platform gives no proof.
 */
export type Proof = 'locks' | 'kubelet' | 'none'

export interface Call {
  readonly machine: VirtualPeer
  readonly kind: 'read' | 'write' | 'delete' | 'register' | 'stateOf'
  readonly name: string
}

/** The delays of one call, from its start. `NEVER` loses the request or the answer. */
export interface Fate {
  readonly effectMs: number
  readonly answerMs: number
  /** The answer is an error, whether the call takes effect or not. */
  readonly fails?: boolean
  /** That error, if its kind matters. */
  readonly error?: Error
}

/** Changes the fate of a call, or leaves it alone. */
export type StoreFault = (call: Call, usual: Fate, random: SeededRandom) => Fate | undefined

export const NEVER = Number.POSITIVE_INFINITY
export const RECORD = 'record'
export const isRow = ({ name }: Pick<Call, 'name'>) => name.startsWith('frame-')
export const isRecordWrite = ({ kind, name }: Call) => kind === 'write' && name === RECORD

export const REPORTED_AFTER_MS = 1000
const MISSING_AFTER_MS = 6000
/** A crash keeps or loses each piece of this size. It is smaller than a sector, so that it tears heads too. */
const TORN_BYTES = 16

export const storeFaults = {
  down: () => ({ effectMs: NEVER, answerMs: NEVER }),
  refusing: (_, { answerMs }) => ({ effectMs: NEVER, answerMs, fails: true }),
  slow: () => ({ effectMs: 1500, answerMs: 3000 }),
  /** One call in five has a lost or late answer, or takes effect after its error. */
  erratic(_, { effectMs, answerMs }, random) {
    if (!random.withProbability(0.2)) return undefined
    const lateMs = answerMs + random.between(0, 8000)
    return random.pick([
      { effectMs, answerMs: NEVER },
      { effectMs, answerMs, fails: true },
      { effectMs, answerMs: lateMs },
      { effectMs: lateMs, answerMs, fails: true },
      { effectMs: lateMs, answerMs: lateMs },
    ])
  },
} satisfies Record<string, StoreFault>

/** Gives the next write of the record by this machine that fate. Other calls pass. */
export function nextRecordWrite(machine: VirtualPeer, fate: Fate): StoreFault & { hasStruck: boolean } {
  const once = (call: Call) => {
    if (once.hasStruck || call.machine !== machine || !isRecordWrite(call)) return undefined
    once.hasStruck = true
    return fate
  }
  once.hasStruck = false
  return once
}

interface Registered {
  readonly machine: VirtualPeer
  readonly process: VirtualProcess
  endedAt?: number
  isDeleted?: boolean
  isReported?: boolean
}

interface StoreOptions {
  readonly proof: Proof
  readonly storeMs: number
  readonly hasJournal?: boolean
  readonly hasRows?: boolean
}

export function rowsIn(objects: ReadonlyMap<string, StoredObject>, { after, until }: NameRange): Row[] {
  const names = [...objects.keys()].filter(name => name > after && name <= until)
  return names.sort().map(name => ({ name, data: objects.get(name)!.data }))
}

export class VirtualStore {
  maxBytes = 1024 * 1024
  /** What it says of its room. */
  freeBytes = Number.POSITIVE_INFINITY
  framesInFlight = 0
  tornFrames = 0
  /** Raise it to let a copy take the place of the directory. No reader then finds a file that was open before. */
  copies = 0
  readonly objects = new Map<string, StoredObject>()
  /** The first that changes a call decides. */
  readonly faults = new Set<StoreFault>()
  /** The writes that have taken effect. */
  readonly written: Call[] = []
  readonly nodes = new Map<VirtualPeer, string>()
  /** Their kubelets report no end. */
  readonly lostNodes = new Set<string | undefined>()
  /** File locks report a process, but not its node. */
  namesNodes = true
  /** Set for a store that can go back in time. */
  timeline: string | undefined
  readonly #time: Timeline
  readonly #random: SeededRandom
  readonly #options: StoreOptions
  readonly #note: (text: string) => void
  readonly #processes: Registered[] = []
  #forgotten = 0

  constructor(time: Timeline, random: SeededRandom, options: StoreOptions, note: (text: string) => void) {
    this.#time = time
    this.#random = random
    this.#options = options
    this.#note = note
    if (options.hasRows) this.timeline = 'first'
  }

  /** The adapter for the next peer of the machine. @param process the one that has the peer's thread */
  adapter(machine: VirtualPeer, process?: VirtualProcess): Store {
    const call = <T>(kind: Call['kind'], name: string, effect: () => T) => this.#call({ machine, kind, name }, effect)
    const processes = {
      register: () => {
        const id = this.#processes.push({ machine, process: process ?? machine.process! }) - 1
        return call('register', '', () => String(id))
      },
      stateOf: (id: string) => call('stateOf', id, () => this.#stateOf(this.#processes[Number(id)]!)),
      ...(this.namesNodes && { nodeOf: async (id: string) => this.nodes.get(this.#processes[Number(id)]!.machine) }),
    }
    return {
      maxBytes: this.maxBytes,
      read: name => call('read', name, () => this.#read(name)),
      write: (name, data, expected) =>
        call('write', name, () => this.#write({ machine, kind: 'write', name }, new Uint8Array(data), expected)),
      delete: name => call('delete', name, () => void this.objects.delete(name)),
      hasObject: name => call('read', name, () => this.objects.has(name)),
      processes: this.#options.proof === 'none' ? undefined : processes,
      traits: {
        ...(this.#options.hasJournal && { inPlace: this.#inPlace(machine) }),
        ...(this.#options.hasRows && { rows: this.#rows(machine), isUnmetered: true, keepsDeleted: () => true }),
      },
    }
  }

  /** Whether a row's insert or delete takes effect. */
  obeys({ name, version }: Guard): boolean {
    return this.objects.get(name)?.version === version
  }

  #rows(machine: VirtualPeer): RowWrites {
    return {
      insert: (name, data, guard) =>
        this.#call({ machine, kind: 'write', name }, () => {
          if (!this.obeys(guard) || this.objects.has(name)) return false
          this.objects.set(name, { data, version: '' })
          return true
        }),
      read: (name, range) =>
        this.#call({ machine, kind: 'read', name }, () => ({
          object: this.#read(name),
          rows: rowsIn(this.objects, range),
        })),
      delete: (range, guard) =>
        this.#call({ machine, kind: 'delete', name: range.until }, () => {
          if (!this.obeys(guard)) return false
          for (const { name } of rowsIn(this.objects, range)) this.objects.delete(name)
          return true
        }),
    }
  }

  /** A write whose process has ended before its effect is torn. */
  #inPlace(machine: VirtualPeer): InPlaceWrites {
    const read = <T>(name: string, effect: () => T) => this.#call({ machine, kind: 'read', name }, effect)
    const write = (name: string, data: Uint8Array, at: number, copy: number) => {
      const { process } = machine
      this.framesInFlight += 1
      return this.#call({ machine, kind: 'write', name }, () => {
        this.framesInFlight -= 1
        const object = this.objects.get(name)
        if (object === undefined || copy !== this.copies) return
        const bytes = new Uint8Array(object.data)
        for (let from = 0; from < data.length; from += TORN_BYTES)
          if (process!.alive || this.#random.withProbability(0.7))
            bytes.set(data.subarray(from, from + TORN_BYTES), at + from)
        if (!process!.alive) this.tornFrames += 1
        this.objects.set(name, { ...object, data: bytes })
      })
    }
    return {
      open: (name, copy = this.copies) =>
        read(name, () => ({
          write: (data, at) => write(name, data, at, copy),
          exists: () => read(name, () => this.objects.has(name) && copy === this.copies),
          close: async () => {},
        })),
      hasVersion: (name, version) => read(name, () => this.objects.get(name)?.version === version),
      freeBytes: () => read('', () => this.freeBytes),
    }
  }

  /** They take no effect, as after a power cut. */
  forgetCallsInFlight(): void {
    this.#forgotten += 1
  }

  /** For a process without a peer. */
  reader(machine: VirtualPeer, process: VirtualProcess): Pick<Store, 'maxBytes' | 'read'> {
    const read = (name: string) => this.#call({ machine, kind: 'read', name }, () => this.objects.get(name), process)
    return { maxBytes: this.maxBytes, read }
  }

  /** The file lock that proves the end of one peer and its clients. Undefined on other platforms. */
  lock(machine: VirtualPeer, process: VirtualProcess): OwnLock | undefined {
    if (this.#options.proof !== 'locks') return undefined
    const registered: Registered = { machine, process }
    const id = this.#processes.push(registered) - 1
    const close = async (): Promise<void> => {
      registered.endedAt ??= this.#time.now()
    }
    return { hold: async () => String(id), close }
  }

  /** Tells the platform of the processes that have ended. */
  reap(): void {
    for (const each of this.#processes)
      if (!each.process.alive && !this.lostNodes.has(this.nodes.get(each.machine))) each.endedAt ??= this.#time.now()
  }

  /** The platform forgets the process of this machine, whether it runs or not. */
  deleteByForce(machine: VirtualPeer): void {
    for (const each of this.#processes) if (each.machine === machine) each.isDeleted = true
  }

  /** The platform says that the process of this machine has ended, whether it runs or not. */
  reportEnd(machine: VirtualPeer): void {
    for (const each of this.#processes) if (each.machine === machine) each.isReported = true
  }

  /** Changes one bit of the object. */
  damage(name: string): void {
    const { data, version } = this.objects.get(name)!
    this.objects.set(name, { data: data.with(-1, data.at(-1)! ^ 1), version: `${version} damaged` })
  }

  /** Makes a replica that gets no further write. Returns its promotion, after which no earlier version is valid. */
  replicate(): () => void {
    const copy = [...this.objects]
    return () => {
      this.#note('the store fails over')
      this.timeline += '+'
      this.objects.clear()
      for (const [name, { data, version }] of copy) this.objects.set(name, { data, version: version + this.timeline })
    }
  }

  #read(name: string): StoredObject | undefined {
    const [object, { timeline }] = [this.objects.get(name), this]
    return object && timeline !== undefined ? { ...object, timeline } : object
  }

  #write(call: Call, data: Uint8Array, expected: string | undefined): string | undefined {
    if (this.objects.get(call.name)?.version !== expected) return undefined
    const version = String(this.written.push(call))
    this.objects.set(call.name, { data, version })
    if (call.name === RECORD) this.#note(`machine ${call.machine.id} has written the record`)
    return version
  }

  #stateOf({ process, endedAt, isDeleted, isReported }: Registered): ProcessState {
    if (isReported) return 'ended'
    if (isDeleted) return 'missing'
    if (this.#options.proof === 'locks') return process.alive && endedAt === undefined ? 'running' : 'ended'
    if (endedAt === undefined) return 'running'
    const ms = this.#time.now() - endedAt
    return ms < REPORTED_AFTER_MS ? 'running' : ms < MISSING_AFTER_MS ? 'ended' : 'missing'
  }

  /** It ignores the signal, as an adapter may. */
  #call<T>(call: Call, effect: () => T, process = call.machine.process): Promise<T> {
    const oneWayMs = () => 0.1 + this.#random.waiting(this.#options.storeMs / 2)
    const effectMs = oneWayMs()
    const usual: Fate = { effectMs, answerMs: effectMs + oneWayMs() }
    let fate: Fate | undefined
    for (const fault of this.faults) fate ??= fault(call, usual, this.#random)
    return new Promise((resolve, reject) => {
      if (process === undefined) return
      const { effectMs, answerMs, fails, error } = fate ?? usual
      let result: T
      const answer = () => (fails ? reject(error ?? new Error('the store refuses')) : resolve(result))
      const forgotten = this.#forgotten
      const takeEffect = (): void => {
        if (forgotten === this.#forgotten) result = effect()
      }
      if (effectMs !== NEVER) this.#time.after(effectMs, takeEffect)
      if (answerMs !== NEVER) this.#time.after(answerMs, () => process.enter(answer))
    })
  }
}
