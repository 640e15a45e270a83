/**
 * A store in a bucket of S3 or of a compatible server. The version of an object is its ETag.
 * - The SDK repeats no request. After a lost answer, the repeat of a write would fail on the write's own effect.
 *   The adapter repeats a write only after an answer that asks for it.
 * - MinIO ignores `If-Match` on a missing object, so a write first asks whether the object exists, unless the start has
 *   shown that the server refuses it. A delete between the two requests goes unnoticed there. Members write no object
 *   that they delete, except a part for a new secret.
 * - MinIO closes a connection unannounced when it refuses a write, possibly before the body is sent. So that connection
 *   does not serve again, and a large object is not sent if it exists.
 */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type * as S3 from '@aws-sdk/client-s3'
import { reasonIn } from '../../model/errors.ts'
import { type Clock, systemClock } from '../../platform/clock.ts'
import { systemRandom } from '../../platform/random.ts'
import { checkName } from '../object-name.ts'
import { requireOptional } from '../optional-package.ts'
import type { ServerTraits, Store, StoredObject, StoreTraits } from '../store.ts'
import { HttpError, Throttle } from '../throttle.ts'
import { S3Connection } from './s3-client.ts'
import { ReplacedVersions, type Scratch, type Version } from './s3-versions.ts'

/** A concurrent write, R2's rate limit, and that of the other servers. */
const REPEATED = [409, 429, 503]
const TO_READ = 's3:GetObject and s3:ListBucket'
const LARGE_BYTES = 32 * 1024
/** A server keeps throttling if so many calls have met its rate limit within this time. */
const THROTTLED = { calls: 5, ms: 60_000 }

/** How a write states its condition: `If-None-Match`, or `If-Match` with or without the quotes of the ETag. */
type Form = 'absent' | 'quoted' | 'bare'

interface Write {
  readonly name: string
  readonly data: Uint8Array
  readonly expected: string | undefined
  readonly abortSignal: AbortSignal
}

export class S3Store implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly traits: StoreTraits & { readonly server: ServerTraits }
  readonly #sdk = requireOptional('@aws-sdk/client-s3', 'a store at s3://')
  readonly #connection: S3Connection
  readonly #clock: Clock
  readonly #bucket: string
  readonly #prefix: string
  readonly #throttle: Throttle
  /** Some releases of Ceph, and Spaces, match an ETag only without its quotes. The first accepted write tells. */
  #tagForm: Form | undefined
  /** The server has refused a write of these forms. Until then, the check of conditional writes must reach it. */
  readonly #obeyed = new Set<Form>()
  /** The server refuses `If-Match` on a missing object. */
  #refusesMissing = false
  /** When a call has last met a rate limit. */
  #limitedAt = Number.NEGATIVE_INFINITY
  /** The same for the last calls since the check at the start. */
  #throttledAt: readonly number[] = []
  readonly #versions: ReplacedVersions

  constructor({ bucket, prefix }: { readonly bucket: string; readonly prefix: string }, clock = systemClock()) {
    this.#throttle = new Throttle(clock, systemRandom(), REPEATED)
    this.#clock = clock
    this.traits = {
      server: this.#serverTraits(),
      wasUnavailable: () => this.#throttle.wasUnavailable,
      keepsDeleted: () => this.#versions.mayPileUp,
    }
    this.#versions = new ReplacedVersions(
      {
        hasVersioning: signal => this.#hasVersioning(signal),
        writeTwice: signal => this.#writeTwice(signal),
        exists: (name, signal) => this.hasObject(name, signal),
        deleteObject: (name, signal) => this.#deleteObject(name, signal),
        deleteVersion: (version, signal) => this.#deleteVersion(version, signal),
      },
      clock,
    )
    this.#bucket = bucket
    this.#prefix = prefix
    this.#connection = new S3Connection(this.#sdk, clock)
  }

  read(name: string, abortSignal: AbortSignal): Promise<StoredObject | undefined> {
    return this.#send(TO_READ, abortSignal, async () => {
      const command = new this.#sdk.GetObjectCommand(this.#locate(name))
      const found = await this.#connection.client.send(command, { abortSignal }).catch(unlessMissing)
      if (found) this.#saw(name, found)
      return found && { data: await found.Body!.transformToByteArray(), version: versionIn(found.ETag) }
    })
  }

  async write(
    name: string,
    data: Uint8Array,
    expected: string | undefined,
    abortSignal: AbortSignal,
  ): Promise<string | undefined> {
    const write = { name, data, expected, abortSignal }
    if (expected === undefined) return this.#put(write, 'absent')
    if (this.#tagForm !== undefined) return this.#put(write, this.#tagForm)
    const version = await this.#put(write, 'quoted')
    if (version !== undefined) return version
    // Another server might ignore a bare ETag as malformed. So it goes only to one that has refused the current ETag.
    const current = await this.#send(TO_READ, abortSignal, () => this.#bareTag(write))
    return current === bare(expected) ? this.#put(write, 'bare') : undefined
  }

  async delete(name: string, abortSignal: AbortSignal): Promise<void> {
    if (!this.#versions.areKept) return void (await this.#deleteObject(name, abortSignal))
    const tag = await this.#send(TO_READ, abortSignal, () => this.#bareTag({ name, abortSignal }))
    // The delete of a missing object would only add a marker.
    if (tag === undefined) return
    const before = this.#before(name, tag)!
    this.#versions.deleted(name, await this.#deleteObject(name, abortSignal), before)
  }

  async hasObject(name: string, abortSignal: AbortSignal): Promise<boolean> {
    return (await this.#send(TO_READ, abortSignal, () => this.#bareTag({ name, abortSignal }))) !== undefined
  }

  async close(): Promise<void> {
    await this.#versions.close()
    await this.#connection.close()
  }

  async #put(write: Write, form: Form): Promise<string | undefined> {
    const { name, data, expected, abortSignal } = write
    const codesOf503: string[] = []
    const version = await this.#send('s3:PutObject', abortSignal, async isRetry => {
      if (await this.#isStale(write, form, isRetry)) return undefined
      const before = this.#before(name, expected && bare(expected))
      try {
        const { ETag, VersionId } = await this.#sendPut(write, form)
        if (form !== 'absent') this.#tagForm = form
        if (!this.#connection.isAmazon) this.#versions.wrote(name, bare(versionIn(ETag)), VersionId, before)
        return versionIn(ETag)
      } catch (error) {
        if (statusOf(error) === 503) codesOf503.push((error as Error).name)
        if (statusOf(error) !== 412) return unlessMissing(error)
        this.#obeyed.add(form)
        return undefined
      }
    })
    if (version !== undefined || codesOf503.length === 0) return version
    // A write may take effect behind a 503. SlowDown counts as a refusal, unless a read finds the data.
    if (codesOf503.every(code => code === 'SlowDown')) {
      const found = await this.read(name, abortSignal)
      if (found === undefined || Buffer.compare(found.data, data) !== 0) return undefined
    }
    throw new Error(`the bucket ${this.#bucket} answers 503 and refuses the retry, so the outcome is unknown`)
  }

  #sendPut({ name, data, expected, abortSignal }: Write, form: Form): Promise<S3.PutObjectCommandOutput> {
    const condition =
      form === 'absent' ? { IfNoneMatch: '*' } : { IfMatch: form === 'bare' ? bare(expected!) : expected }
    const command = new this.#sdk.PutObjectCommand({ ...this.#locate(name), ...condition, Body: data })
    if (!this.#connection.isAmazon)
      command.middlewareStack.add(closeAfterRefusal, { step: 'deserialize', priority: 'low' })
    return this.#connection.client.send(command, { abortSignal })
  }

  /** Whether a write need not be sent. Under a rate limit, it would delay the write that can succeed. */
  async #isStale(write: Write, form: Form, isRetry: boolean): Promise<boolean> {
    const { data, expected } = write
    const isObeyed = this.#obeyed.has(form)
    if (expected === undefined)
      return (data.length > LARGE_BYTES || (isRetry && isObeyed)) && (await this.#bareTag(write)) !== undefined
    if (this.#refusesMissing && !isRetry && this.#clock.now() >= this.#limitedAt + THROTTLED.ms) return false
    const current = await this.#bareTag(write)
    return current === undefined || (isObeyed && current !== bare(expected))
  }

  /** Undefined if there is no such object. */
  async #bareTag({ name, abortSignal }: Pick<Write, 'name' | 'abortSignal'>): Promise<string | undefined> {
    try {
      const found = await this.#connection.client.send(new this.#sdk.HeadObjectCommand(this.#locate(name)), {
        abortSignal,
      })
      this.#saw(name, found)
      return bare(versionIn(found.ETag))
    } catch (error) {
      if (statusOf(error) === 404) return undefined
      throw this.#explain(error, TO_READ)
    }
  }

  async #send<T>(permissions: string, signal: AbortSignal, request: (isRetry: boolean) => Promise<T>): Promise<T> {
    await this.#connection.opened
    let isThrottled = false
    const explain = (error: unknown) => {
      const explained = this.#explain(error, permissions)
      if (!isThrottled && isRateLimit(explained)) {
        isThrottled = true
        this.#limitedAt = this.#clock.now()
        this.#throttledAt = [...this.#throttledAt, this.#limitedAt].slice(-THROTTLED.calls)
      }
      return Promise.reject(explained)
    }
    return this.#throttle.send(isRetry => this.#connection.renewing(() => request(isRetry).catch(explain)), signal)
  }

  async #examine(signal: AbortSignal): Promise<void> {
    // The check at the start writes one object in quick succession.
    this.#throttledAt = []
    await Promise.all([this.#tryMissing(signal), this.#versions.whenTested()])
  }

  async #tryMissing(abortSignal: AbortSignal): Promise<void> {
    const form = this.#tagForm
    if (form === undefined) return
    const write = { name: scratchName(), data: randomBytes(16), expected: `"${'0'.repeat(32)}"`, abortSignal }
    const written = await this.#send('s3:PutObject', abortSignal, () =>
      this.#sendPut(write, form).catch(error => (statusOf(error) === 412 ? undefined : unlessMissing(error))),
    )
    this.#refusesMissing = written === undefined
    if (written === undefined) return
    if (!this.#connection.isAmazon) this.#versions.wrote(write.name, bare(versionIn(written.ETag)), written.VersionId)
    await this.delete(write.name, abortSignal)
  }

  get #keepsThrottling(): boolean {
    return this.#throttledAt.length === THROTTLED.calls && this.#clock.now() < this.#throttledAt[0]! + THROTTLED.ms
  }

  #serverTraits(): ServerTraits {
    const [store, bucket] = [this, `the bucket ${this.#bucket}`]
    return {
      examine: signal => this.#examine(signal),
      get throttling() {
        return store.#keepsThrottling ? `${bucket} keeps throttling requests, so writes take seconds` : undefined
      },
      get keptVersions() {
        const { failure, isForbidden } = store.#versions
        if (failure === undefined) return undefined
        const why = reasonIn(failure)
        return { message: `each write leaves a version in the bucket, and none can be deleted: ${why}`, isForbidden }
      },
    }
  }

  /** Amazon throttles a key only at millions of versions, and a lifecycle rule expires them before that. */
  #saw(name: string, { ETag, VersionId }: Pick<S3.HeadObjectOutput, 'ETag' | 'VersionId'>): void {
    if (!this.#connection.isAmazon) this.#versions.saw(name, bare(versionIn(ETag)), VersionId)
  }

  #before(name: string, tag: string | undefined) {
    return tag === undefined ? undefined : { tag, version: this.#versions.find(name, tag) }
  }

  #hasVersioning(abortSignal: AbortSignal): Promise<boolean | undefined> {
    const command = new this.#sdk.GetBucketVersioningCommand({ Bucket: this.#bucket })
    return this.#connection.client.send(command, { abortSignal }).then(
      ({ Status }) => Boolean(Status),
      // This right is optional, because the test with an object tells too.
      error => (statusOf(error) === 501 ? false : undefined),
    )
  }

  async #writeTwice(abortSignal: AbortSignal): Promise<Scratch> {
    const name = scratchName()
    const put = (expected: string | undefined, form: Form) =>
      this.#send('s3:PutObject', abortSignal, () =>
        this.#sendPut({ name, data: randomBytes(16), expected, abortSignal }, form),
      )
    const first = await put(undefined, 'absent')
    const second = await put(versionIn(first.ETag), this.#tagForm ?? 'quoted')
    return { name, first: first.VersionId, second: second.VersionId }
  }

  /** Resolves with the id of the delete marker, if the server has made one. */
  async #deleteObject(name: string, abortSignal: AbortSignal): Promise<string | undefined> {
    const deleted = await this.#send('s3:DeleteObject', abortSignal, () =>
      this.#connection.client
        .send(new this.#sdk.DeleteObjectCommand(this.#locate(name)), { abortSignal })
        .catch(unlessMissing),
    )
    return deleted?.VersionId
  }

  async #deleteVersion({ name, id }: Version, abortSignal: AbortSignal): Promise<void> {
    await this.#send('s3:DeleteObjectVersion', abortSignal, () =>
      this.#connection.client
        .send(new this.#sdk.DeleteObjectCommand({ ...this.#locate(name), VersionId: id }), { abortSignal })
        .catch(error => (statusOf(error) === 404 ? undefined : Promise.reject(error))),
    )
  }

  #locate(name: string) {
    return { Bucket: this.#bucket, Key: this.#prefix + checkName(name) }
  }

  #explain(cause: unknown, permissions: string): unknown {
    const status = statusOf(cause)
    if (status === undefined) return cause
    const { name, message, $response } = cause as S3.S3ServiceException
    const hint = status === 403 ? `. The request needs valid credentials with ${permissions}` : ''
    const text = `the bucket ${this.#bucket} answers ${status} ${name} (${message})${hint}`
    return new HttpError(text, status, $response?.headers ?? {}, { cause, isOfRead: permissions === TO_READ })
  }
}

function unlessMissing(error: unknown): undefined {
  if ((error as Error).name !== 'NoSuchKey') throw error
}

/** The SDK reads the answer to its end, and the connection closes before the next request can take it. */
function closeAfterRefusal<Args, Result extends { response: unknown }>(next: (args: Args) => Promise<Result>) {
  return async (args: Args): Promise<Result> => {
    const result = await next(args)
    const { statusCode, body } = result.response as { statusCode: number; body: IncomingMessage }
    const { socket } = body
    if (statusCode >= 300) body.once('end', () => socket?.destroy())
    return result
  }
}

function isRateLimit(error: unknown): boolean {
  return error instanceof HttpError && (error.status === 429 || (error.cause as Error).name === 'SlowDown')
}

function scratchName(): string {
  return `check-server-${randomBytes(8).toString('hex')}`
}

function statusOf(error: unknown): number | undefined {
  return (error as Partial<S3.S3ServiceException>).$metadata?.httpStatusCode
}

/** A proxy that compresses an answer marks its ETag as weak, and `If-Match` matches no weak ETag. */
function versionIn(tag: string | undefined): string {
  if (!tag) throw new Error('the answer of the S3 server has no ETag')
  return tag.replace(/^W\//, '')
}

function bare(tag: string): string {
  return tag.replace(/^W\/|"/g, '')
}
