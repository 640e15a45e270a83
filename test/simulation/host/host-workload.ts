/**
 * What the applications of a run do, one per client, by the clocks of their processes.
 * - They make calls of every kind on a few paths, several at a time. Some calls are aborted.
 * - They start and stop streams. Some callbacks throw.
 * - They close sessions and open new ones.
 * - Every value is unique, so that a checker notices a write that took effect twice.
 */
import { Subscription } from 'rxjs'
import type { Client } from '../../../lib/client/client.ts'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { makeCodec } from '../../../lib/client/values/codec.ts'
import type { ZooKeeperError } from '../../../lib/model/errors.ts'
import { sessionIdFromBigint } from '../../../lib/model/ids.ts'
import { TRUSTED } from '../../../lib/model/tree/acl.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { socketsLeftAt } from '../channels/channel-checks.ts'
import type { Chain } from './checkers/chain.ts'
import { EventHistory } from './checkers/event-history.ts'
import { FeedHistory } from './checkers/feed-history.ts'
import { mayBelieve } from './checkers/given-up.ts'
import { MirrorHistory } from './checkers/mirror-history.ts'
import { Proved } from './checkers/proved.ts'
import { SessionHistory } from './checkers/session-history.ts'
import type { SpanHistory } from './checkers/span-history.ts'
import { StreamHistory } from './checkers/stream-history.ts'
import type { Verdict } from './checkers/verdict.ts'
import type { HostCall, Knowledge, SessionFacts } from './host-call.ts'
import { type Asked, type CallDependencies, makeCall } from './host-calls.ts'
import type { HostScenario } from './host-scenario.ts'
import { initialIdentities, OccasionalCalls } from './occasional-calls.ts'
import type { Site } from './site.ts'

const WATCHED = ['/', '/a', '/b', '/a/x']
/** The time limit of every call, on the clock of its process. */
export const CALL_MS = 1500
/** A client closes within the time limit of its calls. The rest allows for late timers. */
const CLOSE_MS = 1.5 * CALL_MS + 200
/** The limit on the observables of one client, late subscribers included. */
const STREAMS_MAX = 10
/** A peer whose limit on outstanding requests is at most this may refuse some. */
const REFUSING_MAX = 100

const decoder = new TextDecoder()
const plain = makeCodec(
  'text',
  (value: string) => new TextEncoder().encode(value),
  bytes => decoder.decode(bytes),
)

export interface WorkloadDependencies {
  readonly ensemble: { readonly timeline: Pick<Timeline, 'after'>; note(text: string): void }
  readonly chain: Chain
  readonly knowledge: Knowledge
  readonly verdict: Verdict
  /** Undefined unless the run is traced. */
  readonly spans: SpanHistory | undefined
  readonly now: () => number
  /** Lengthens each pause. @default 0 */
  readonly restMs?: () => number
  /** The client has reported that this session has expired. */
  readonly expired: (site: Site, session: SessionHistory) => void
}

export class HostWorkload {
  readonly actors: readonly HostActor[]

  constructor(sites: readonly Site[], scenario: HostScenario, dependencies: WorkloadDependencies) {
    this.actors = sites.map((site, index) => new HostActor(`c${index + 1}`, site, scenario, dependencies))
  }

  quiet(): void {
    for (const actor of this.actors) actor.quiet = true
  }
  stop(): void {
    for (const actor of this.actors) actor.stop()
  }
  get idle(): boolean {
    return this.actors.every(actor => actor.open.length === 0)
  }
  get stopped(): boolean {
    return this.actors.every(actor => actor.stopped)
  }
}

export class HostActor {
  readonly name: string
  readonly site: Site
  readonly sessions: SessionHistory[] = []
  streams: StreamHistory[] = []
  readonly events: EventHistory[] = []
  /** Resumes with each new client. */
  readonly feed: FeedHistory | undefined
  mirrors: MirrorHistory[] = []
  /** Subscribers that throw, with the path that they observe. */
  readonly throwers = new Map<Subscription, string>()
  /** The application makes no more calls. */
  quiet = false
  stopped = false
  readonly #scenario: HostScenario
  readonly #dependencies: WorkloadDependencies
  readonly #random: SeededRandom
  /** For the features that only some seeds have. */
  readonly #other: SeededRandom
  readonly #occasional: OccasionalCalls
  /** For late subscribers. */
  readonly #late: SeededRandom
  #process: VirtualProcess | undefined
  /** The number of sessions from before the last restart of the process. */
  #sessionsBefore = 0
  #client: Client<string> | undefined
  #session: SessionHistory | undefined
  #opening = false
  #closing = false
  #stopping = false
  #serial = 0

  constructor(name: string, site: Site, scenario: HostScenario, dependencies: WorkloadDependencies) {
    this.name = name
    this.site = site
    this.#scenario = scenario
    this.#dependencies = dependencies
    this.#random = new SeededRandom(scenario.seed, `host actor ${name}`)
    this.#other = new SeededRandom(scenario.seed, `host actor ${name} otherwise`)
    this.#occasional = new OccasionalCalls(this.#other, scenario)
    this.#late = new SeededRandom(scenario.seed, `host late subscriber ${name}`)
    // Only a feed that may read everything receives every change.
    if (scenario.feeds && site.home !== undefined && !scenario.access)
      this.feed = new FeedHistory(
        name,
        this.#other.pick(['/a', '/b', '/a/x']),
        dependencies.chain,
        dependencies.verdict,
      )
    this.#lookForWork()
  }

  /** Calls without an answer. Calls of a process that has ended do not count. */
  get open(): HostCall[] {
    if (this.site.process !== this.#process) return []
    return this.sessions.slice(this.#sessionsBefore).flatMap(({ open }) => [...open])
  }
  /** The number of watches of its session: one for each observed path and mode. */
  get watches(): number {
    const { streams, events, throwers } = this
    return new Set([
      ...streams.filter(({ end }) => end === undefined).map(({ kind, path }) => `${kind === 'subtree$'} ${path}`),
      ...events.filter(({ ended }) => !ended).map(({ observed }) => `${observed.recursive} ${observed.path}`),
      ...this.mirrors.filter(({ isWatching }) => isWatching).map(({ path }) => `true ${path}`),
      ...[...throwers.values()].map(path => `false ${path}`),
    ]).size
  }
  /** The session, unless it is being closed. */
  get session(): SessionHistory | undefined {
    return this.attached ? this.#session : undefined
  }
  /** By its own clock, the application may rely on its session. */
  get holds(): boolean {
    const session = this.#client && internalsOf(this.#client).session
    return session !== undefined && session.heldUntil > this.#process!.clock.now()
  }
  /** Has a session now. */
  get attached(): boolean {
    return this.#client !== undefined && !this.#closing && !this.#session!.isBetween
  }
  /** What does not have the present state yet. */
  get behind(): string | undefined {
    const { feed } = this
    for (const stream of this.streams)
      if (stream.end === undefined && stream.behind !== undefined) return `${stream}: ${stream.behind}`
    if (feed?.missing !== undefined) return `${feed}: it has not received ${feed.missing}`
    for (const mirror of this.mirrors) if (mirror.behind !== undefined) return `${mirror}: ${mirror.behind}`
    if (this.session?.facts.readOnly) return `${this.name} is served as if there were no leader`
    for (const each of this.events)
      if (each.missing !== undefined) return `${each}: it has not received ${each.missing}`
    return undefined
  }

  stop(): void {
    this.#stopping = true
    if (this.#client === undefined && !this.#opening) this.stopped = true
  }

  /** Called at each start of the process. */
  #lookForWork(): void {
    const { timeline } = this.#dependencies.ensemble
    timeline.after(this.#random.between(5, 60), () => {
      if (this.stopped) return
      const { process, ready } = this.site
      if (process !== this.#process && process !== undefined && ready) {
        this.#process = process
        this.#sessionsBefore = this.sessions.length
        this.#opening = false
        this.#ended()
        this.#turn(process)
      }
      if (this.#stopping && this.#client === undefined && !this.#opening) this.stopped = true
      this.#lookForWork()
    })
  }

  #turn(process: VirtualProcess): void {
    process.after(this.#random.waiting(20) + (this.#dependencies.restMs?.() ?? 0), () => {
      if (process !== this.#process || this.stopped) return
      this.#dependencies.verdict.guard(() => this.#work())
      this.#turn(process)
    })
  }

  #work(): void {
    const random = this.#random
    if (this.#client === undefined) {
      if (!this.#opening && !this.#stopping) this.#open()
      return
    }
    if (this.#closing) return
    if (this.#stopping || (!this.quiet && random.withProbability(0.004))) return this.#close()
    if (this.quiet) return
    if (random.withProbability(0.05)) this.#streams()
    const count = 1 + random.below(this.#scenario.pipelining)
    for (let i = 0; i < count && this.#session!.open.size < this.#scenario.pipelining; i++) this.#call()
  }

  #open(): void {
    if (!this.site.ready) return
    this.#opening = true
    const process = this.#process
    const timeouts = [400, 1000, 2500, 4000]
    const { inFlightMax, access, localSessions, renewals } = this.#scenario
    const sessionTimeoutMs = this.#random.pick(timeouts)
    const facts = this.#initialFacts()
    const service = {
      contentWithReads: localSessions !== undefined && this.#other.withProbability(0.8),
      served: (readOnly: boolean): void => {
        facts.readOnly = readOnly
      },
    }
    const identities = access ? facts.proved.certain() : undefined
    const onExpiry = renewals && this.#other.withProbability(0.5) ? 'renew' : 'end'
    const options = { codec: plain, sessionTimeoutMs, timeout: CALL_MS, inFlightMax, identities, onExpiry } as const
    this.site.open(options, service).then(
      client => {
        if (process !== this.#process) return
        this.#opening = false
        // In a fleet, `open` also creates the root of the workload, and the session may end with that answer.
        if (internalsOf(client).session === undefined) void client.close()
        else this.#begin(client, facts, onExpiry === 'renew')
      },
      (error: { code: string; message: string }) => {
        if (process !== this.#process) return
        this.#opening = false
        if (!['CONNECTION_LOSS', 'CLOSED', 'SESSION_EXPIRED', 'STORAGE_LOW', 'OVERLOADED'].includes(error.code))
          this.#dependencies.verdict.report('R1', `${this.name} cannot open: ${error.message}`)
      },
    )
  }

  /** The session facts of an application that has just started. */
  #initialFacts(): SessionFacts {
    const { access, localSessions } = this.#scenario
    const wanted = access ? this.#other.pick(initialIdentities) : undefined
    const began = wanted === undefined ? TRUSTED : (this.site.identities?.(wanted) ?? wanted)
    return { proved: new Proved(began), lied: false, readOnly: false, local: localSessions }
  }

  #begin(client: Client<string>, facts: SessionFacts, renews: boolean): void {
    const { chain, knowledge, verdict, now } = this.#dependencies
    const session = new SessionHistory(
      `${this.name}.${this.sessions.length + 1}`,
      client.session,
      now(),
      chain,
      knowledge,
      facts,
      renews,
    )
    this.#client = client
    this.#session = session
    this.sessions.push(session)
    this.#dependencies.ensemble.note(`${session.name} is ${sessionIdFromBigint(session.id)} at ${this.site.name}`)
    client.state$.subscribe(state => {
      if (state === 'expired') session.expired = true
      if ((state === 'expired' || state === 'closed') && this.#client === client) this.#ended()
    })
    if (renews) this.#follow(client, session)
    else internalsOf(client).session!.onEnd(({ code }) => this.#leaves(client, code))
    const refusable = this.#scenario.outstandingMax <= REFUSING_MAX
    for (const observed of [
      { path: '/a', recursive: true, root: '' },
      { path: this.#random.pick(['/a', '/a/x']), recursive: this.#random.withProbability(0.5), root: '/a' },
    ] as const)
      this.events.push(new EventHistory({ ...observed, refusable }, client, session, chain, verdict))
    for (let count = 0; count < 3; count++) this.#streams()
    this.feed?.goOn(client)
    this.#openMirrors(client, session)
  }

  /** Only an application that may read everything has the whole subtree. */
  #openMirrors(client: Client<string>, session: SessionHistory): void {
    const { mirrors, access, channel } = this.#scenario
    if (!mirrors || access || (this.site.home === undefined && channel === undefined)) return
    const { chain, verdict } = this.#dependencies
    this.mirrors = ['/a', '/b'].map(path => new MirrorHistory(path, client, plain, session, chain, verdict, channel))
  }

  /** The client continues with another session whenever one has expired. */
  #follow(client: Client<string>, history: SessionHistory): void {
    const { ensemble, verdict, now } = this.#dependencies
    let endedAt: number | undefined
    client.session$.subscribe({
      next: info => {
        if (history.isBetween || info.id !== history.id) {
          ensemble.note(`${history.name} goes on as ${sessionIdFromBigint(info.id)}`)
          verdict.guard(() => history.renewed(info, now()))
          if (this.#scenario.channel === 'wire' && endedAt === now()) history.swapped()
        }
        internalsOf(client).session!.onEnd(({ code }) => {
          if (code === 'SESSION_EXPIRED') history.ended()
          endedAt = now()
          this.#leaves(client, code)
        })
      },
      complete: () => {
        history.renews = false
      },
    })
  }

  /** A peer that closes closes its clients first. */
  #leaves(client: Client<string>, code: string): void {
    if (code === 'SESSION_EXPIRED') this.#dependencies.expired(this.site, this.sessions.at(-1)!)
    if (code === 'CLOSED' && this.#client === client) this.#closing = true
  }

  /** The session or its process has ended. */
  #ended(): void {
    this.#client = undefined
    this.#session = undefined
    this.#closing = false
    for (const stream of this.streams.splice(0)) stream.stop()
    for (const events of this.events.splice(0)) events.stop()
    this.feed?.stop()
    for (const mirror of this.mirrors.splice(0)) mirror.stop()
    this.#stopThrowers()
    if (this.#stopping && !this.#opening) this.stopped = true
  }

  #close(): void {
    const client = this.#client!
    const process = this.#process
    this.#closing = true
    const began = this.#dependencies.now()
    client.close().then(
      () => {
        if (this.#client === client) this.#ended()
        this.#dependencies.verdict.guard(() => socketsLeftAt(this.site))
        const ms = this.#dependencies.now() - began
        if (ms > CLOSE_MS && process?.alive && process.resumedAt < began)
          this.#dependencies.verdict.report('L2', `${this.name} takes ${ms} ms to close`)
      },
      error => this.#dependencies.verdict.report('R1', `${this.name}: close rejects with ${error}`),
    )
  }

  #streams(): void {
    const random = this.#random
    const { chain, verdict } = this.#dependencies
    this.streams = this.streams.filter(stream => stream.end === undefined)
    if (this.streams.length > 5) {
      this.streams[random.below(this.streams.length)]!.stop()
      return
    }
    const kind = random.pick(['data$', 'data$', 'children$', 'exists$', 'subtree$'] as const)
    const path = kind === 'subtree$' ? '/a' : random.pick(WATCHED)
    if (this.streams.some(stream => stream.kind === kind && stream.path === path)) return
    const root = path.startsWith('/a') && random.withProbability(0.2) ? '/a' : ''
    this.streams.push(new StreamHistory(kind, path, root, this.#client!, this.#session!, chain, verdict))
    if (random.withProbability(0.1)) this.#throwAt(path)
  }

  /** Observes something a second time, right after the session has seen something new. */
  #subscribeLate(session: SessionHistory): void {
    if (!this.#scenario.lateSubscribers || session !== this.session || !this.#late.withProbability(0.1)) return
    const { chain, verdict } = this.#dependencies
    const live = this.streams.filter(({ end }) => end === undefined)
    if (live.length === 0 || live.length >= STREAMS_MAX) return
    const earlier = this.#late.pick(live)
    const { kind, path, root } = earlier
    this.streams.push(new StreamHistory(kind, path, root, this.#client!, session, chain, verdict, earlier))
  }

  /** Subscribes with a callback or a codec that throws. Other observers of the path must not be affected. */
  #throwAt(path: string): void {
    const broken = (): never => {
      throw new Error('of the application')
    }
    const client = this.#client!
    const session = this.#session!
    const observed = this.#random.withProbability(0.5)
      ? client.data$(path)
      : client.at(path, makeCodec('broken', broken, broken)).data$
    const thrower = new Subscription()
    thrower.add(
      observed.subscribe({
        next: broken,
        error: ({ code }) => {
          thrower.unsubscribe()
          this.throwers.delete(thrower)
          const { lied, proved } = session.facts
          const expected = ['CODEC_ERROR', 'SESSION_EXPIRED', lied && 'AUTH_FAILED', !proved.trusted && 'NO_AUTH']
          if (!expected.includes(code))
            this.#dependencies.verdict.report('W10', `${this.name}: a stream of ${path} ends with ${code}`)
        },
      }),
    )
    if (!thrower.closed) this.throwers.set(thrower, path)
    if (this.throwers.size > 2) this.#stopThrowers()
  }

  #stopThrowers(): void {
    for (const thrower of this.throwers.keys()) thrower.unsubscribe()
    this.throwers.clear()
  }

  #call(): void {
    const { facts } = this.#session!
    const dependencies: CallDependencies = {
      random: this.#random,
      client: this.#client!,
      token: () => this.#token(),
      returned: () => this.#dependencies.knowledge.returned,
      abortLater: () => this.#abortLater(),
      ask: (asked, work) => this.#ask(asked, work),
      proves: identity => facts.proved.asked(identity),
      lies: () => {
        facts.lied = true
      },
    }
    this.#dependencies.spans?.calling()
    if (!this.#occasional.make(dependencies)) makeCall(dependencies)
  }

  #ask(asked: Asked, work: Promise<unknown>): void {
    const session = this.#session!
    const client = this.#client!
    const { chain, verdict, now } = this.#dependencies
    const call = session.called({
      tokens: [],
      version: undefined,
      composite: false,
      root: '',
      needs: asked.composite === true ? undefined : [],
      ownAcl: false,
      proof: undefined,
      steps: [],
      fresh: false,
      atLeast: 0n,
      ...asked,
      invokedAt: now(),
    })
    let checkSpan: ReturnType<SpanHistory['called']> | undefined
    verdict.guard(() => {
      checkSpan = this.#dependencies.spans?.called(call)
    })
    work.then(
      result =>
        verdict.guard(() => {
          if (!session.renews) this.#noticeLastSession(client, session)
          session.answered(call, result)
          checkSpan?.({ result })
          for (const mirror of this.mirrors) mirror.answered()
          if (this.site.home !== undefined)
            mayBelieve(session, call.invokedAt, chain, this.#scenario.drift, `gets an answer to a ${call.kind} sent`)
          this.#subscribeLate(session)
        }),
      error =>
        verdict.guard(() => {
          session.failed(call, this.#meant(error))
          checkSpan?.({ error })
        }),
    )
  }

  /**
   * A closing client opens a last session for the calls that wait, and does not report it. Its former session has
   * expired, or was that of a read-only server.
   */
  #noticeLastSession(client: Client<string>, history: SessionHistory): void {
    const mayHaveMoved = this.#closing && this.#scenario.channel === 'wire' && !history.isBetween
    if (mayHaveMoved && client.session.id !== history.id) {
      history.ended()
      history.swapped()
    }
    if (history.isBetween) history.renewed(client.session, this.#dependencies.now())
  }

  /** The wire has no code for STORAGE_LOW. These runs set no quotas. */
  #meant(error: ZooKeeperError): Pick<ZooKeeperError, 'code' | 'outcome' | 'message'> {
    if (this.#scenario.channel !== 'wire' || error.code !== 'QUOTA_EXCEEDED') return error
    return { code: 'STORAGE_LOW', outcome: error.outcome, message: error.message }
  }

  #abortLater(): AbortSignal {
    const controller = new AbortController()
    this.#process!.clock.schedule(this.#random.between(0, 100), () => controller.abort())
    return controller.signal
  }

  #token(): string {
    this.#serial += 1
    const token = `${this.name}.${this.#serial}`
    const { valueBytesMax } = this.#scenario
    if (valueBytesMax === 0 || !this.#random.withProbability(0.1)) return token
    return token.padEnd(this.#random.below(valueBytesMax), '.')
  }
}
