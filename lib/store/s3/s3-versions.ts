/**
 * In a bucket with versioning, deletes the versions that this process's answered writes and deletes have replaced.
 * Servers other than Amazon's get slower with each version of an object, and some refuse it at 10,000.
 * - A version is deleted only if it was seen before the request that has replaced it, so it is not the current one.
 * - The version `null` stays. While versioning is suspended, each write gets that id.
 * - A delete marker goes only after all versions of its object, or one of them would return. So it stays unless this
 *   process has created the object and made all its writes.
 * - Some servers name versions and keep none. They may take the delete of one for that of the object, so a test on an
 *   object of its own comes first.
 */
import type { Clock } from '../../platform/clock.ts'
import { awaitAtMost, backOff, pause, within } from '../../platform/waits.ts'
import { statusOf } from '../room/lack-of-room.ts'

const DELETES_AT_ONCE = 8
const DELETE_TIMEOUT_MS = 30_000
const RETRY_MS = 1000
const RETRY_MS_MAX = 30_000
/** Deletes that fail this often in a row are reported. */
const FAILURES_MAX = 3
/** The answers of a server that has no deletes of versions. */
const UNSUPPORTED: readonly unknown[] = [400, 405, 501]
const CLOSE_MS = 1000
/** Further versions stay in the bucket. */
const KNOWN_MAX = 4096
const QUEUED_MAX = 10_000

export interface Version {
  readonly name: string
  readonly id: string
  /** This process has queued all earlier versions since the object was last created. */
  readonly hasWholeHistory?: boolean | undefined
}

/** An object that was replaced or deleted: its ETag, and its version if that was known before the request. */
interface Before {
  readonly tag: string
  readonly version: Version | undefined
}

/** A new object, and the ids of its two versions. */
export interface Scratch {
  readonly name: string
  readonly first: string | undefined
  readonly second: string | undefined
}

export interface VersionedBucket {
  /** Undefined if the server does not say. */
  hasVersioning(signal: AbortSignal): Promise<boolean | undefined>
  writeTwice(signal: AbortSignal): Promise<Scratch>
  exists(name: string, signal: AbortSignal): Promise<boolean>
  deleteObject(name: string, signal: AbortSignal): Promise<unknown>
  deleteVersion(version: Version, signal: AbortSignal): Promise<void>
}

export class ReplacedVersions {
  readonly #bucket: VersionedBucket
  readonly #clock: Pick<Clock, 'schedule'>
  readonly #closing = new AbortController()
  /** By name and ETag, oldest first. */
  readonly #known = new Map<string, Version>()
  readonly #queue = new Set<Version & { readonly isMarker?: true }>()
  /** `named`: the server has named a version, and the test is still to come. */
  #versioning: 'unseen' | 'named' | 'kept' | 'none' = 'unseen'
  #test: (Scratch & { readonly isSaid: boolean }) | undefined
  #failure: { readonly error: unknown; readonly count: number } | undefined
  #running: Promise<void> | undefined
  /** The step of the run that is in flight, or its last one. */
  #step: Promise<void> | undefined

  constructor(bucket: VersionedBucket, clock: Pick<Clock, 'schedule'>) {
    this.#bucket = bucket
    this.#clock = clock
  }

  /** Whether a delete must first ask for the current version. */
  get areKept(): boolean {
    return this.#versioning === 'named' || this.#versioning === 'kept'
  }

  /** The bucket names versions, and this process has not shown that it can delete them, or has just failed to. */
  get mayPileUp(): boolean {
    return this.#versioning === 'named' || this.#failure !== undefined
  }

  /** This process lacks the right to delete versions. */
  get isForbidden(): boolean {
    return statusOf(this.#failure?.error) === 403
  }

  /** Why versions pile up. */
  get failure(): unknown {
    return this.isForbidden || (this.#failure?.count ?? 0) >= FAILURES_MAX ? this.#failure!.error : undefined
  }

  /** A read has found this version. */
  saw(name: string, tag: string, id: string | undefined): void {
    if (isDeletable(id) && this.find(name, tag)?.id !== id) this.#remember(tag, { name, id })
  }

  /** Call it before the request that replaces the version. */
  find(name: string, tag: string): Version | undefined {
    return this.#known.get(`${name} ${tag}`)
  }

  /** @param before undefined if the write has created the object */
  wrote(name: string, tag: string, id: string | undefined, before?: Before): void {
    const isQueued = before !== undefined && before.version?.id !== id && this.#add(before.tag, before.version)
    const hasWholeHistory = before === undefined || (isQueued && before.version!.hasWholeHistory)
    if (isDeletable(id)) this.#remember(tag, { name, id, hasWholeHistory })
  }

  deleted(name: string, marker: string | undefined, { tag, version }: Before): void {
    const hidesNothing = this.#add(tag, version) && version!.hasWholeHistory
    if (hidesNothing && isDeletable(marker)) this.#enqueue({ name, id: marker, isMarker: true })
  }

  /** Resolves when `isForbidden` is known, as far as the server answers. It never rejects. */
  async whenTested(): Promise<void> {
    if (this.#versioning === 'named') await Promise.allSettled([this.#step])
  }

  /** Waits briefly for the last deletes. */
  async close(): Promise<void> {
    const running = this.#failure ? undefined : this.#running
    if (running) await awaitAtMost(this.#clock, { ms: CLOSE_MS }, running)
    this.#closing.abort()
    await this.#running
  }

  #remember(tag: string, version: Version): void {
    if (this.#versioning === 'none') return
    if (this.#versioning === 'unseen') this.#versioning = 'named'
    this.#known.set(`${version.name} ${tag}`, version)
    if (this.#known.size > KNOWN_MAX) this.#known.delete(this.#known.keys().next().value!)
  }

  #add(tag: string, version: Version | undefined): boolean {
    if (version === undefined) return false
    this.#known.delete(`${version.name} ${tag}`)
    return this.#enqueue(version)
  }

  #enqueue(version: Version & { readonly isMarker?: true }): boolean {
    if (!this.areKept || this.#queue.size >= QUEUED_MAX || this.#closing.signal.aborted) return false
    this.#queue.add(version)
    this.#running ??= this.#run()
    return true
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    do {
      this.#step = this.#takeStep(signal)
      await this.#step
      if (this.#failure) await pause(this.#clock, backOff(this.#failure.count - 1, RETRY_MS, RETRY_MS_MAX), signal)
    } while (this.#queue.size > 0 && !signal.aborted)
    this.#running = undefined
  }

  async #takeStep(signal: AbortSignal): Promise<void> {
    const step = (inner: AbortSignal) => (this.#versioning === 'kept' ? this.#deleteSome(inner) : this.#runTest(inner))
    try {
      await within(this.#clock, DELETE_TIMEOUT_MS, signal, step)
      this.#failure = undefined
    } catch (error) {
      this.#failure = { error, count: (this.#failure?.count ?? 0) + 1 }
    }
  }

  async #deleteSome(signal: AbortSignal): Promise<void> {
    const some: Version[] = []
    for (const version of this.#queue) {
      if (some.length === DELETES_AT_ONCE || (version.isMarker && some.some(({ name }) => name === version.name))) break
      some.push(version)
    }
    const remove = (version: Version) =>
      this.#bucket.deleteVersion(version, signal).then(() => this.#queue.delete(version))
    for (const result of await Promise.allSettled(some.map(remove)))
      if (result.status === 'rejected') throw result.reason
  }

  async #runTest(signal: AbortSignal): Promise<void> {
    const bucket = this.#bucket
    if (this.#test === undefined) {
      const said = await bucket.hasVersioning(signal)
      if (said === false) return this.#giveUp('none')
      this.#test = { ...(await bucket.writeTwice(signal)), isSaid: said === true }
    }
    const { name, first, second, isSaid } = this.#test
    const areNamed = isDeletable(first) && isDeletable(second)
    const isKept =
      areNamed &&
      (await bucket.deleteVersion({ name, id: first }, signal).then(
        () => bucket.exists(name, signal),
        error => (isSaid || !UNSUPPORTED.includes(statusOf(error)) ? Promise.reject(error) : false),
      ))
    if (isKept) {
      this.#versioning = 'kept'
      return void this.#queue.add({ name, id: second })
    }
    // Versioning that is suspended may be enabled again.
    this.#giveUp(areNamed ? 'none' : 'unseen')
    // If it stays, it takes 16 bytes.
    await bucket.deleteObject(name, signal).catch(() => {})
  }

  #giveUp(versioning: 'none' | 'unseen'): void {
    this.#versioning = versioning
    this.#test = undefined
    this.#queue.clear()
    this.#known.clear()
  }
}

function isDeletable(id: string | undefined): id is string {
  return Boolean(id) && id !== 'null'
}
