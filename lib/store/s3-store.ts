/**
 * A store in a bucket of S3 or of a compatible server. The version of an object is its ETag.
 * - The SDK repeats no request. After a lost answer, the repeat of a write would fail on the write's own effect.
 *   The adapter repeats a request only after an answer that asks for it.
 * - MinIO ignores `If-Match` on a missing object, so a write first asks whether the object exists. A delete between the
 *   two requests goes unnoticed there. Members write no object that they delete, except a part for a new secret.
 * - MinIO closes a connection unannounced when it refuses a write, possibly before the body is sent. So no connection
 *   serves again after a write there, and a large object is not sent if it exists.
 */
import type * as S3 from '@aws-sdk/client-s3'
import { systemClock } from '../platform/clock.js'
import { systemRandom } from '../platform/random.js'
import { checkName } from './object-name.js'
import { requireOptional } from './optional-package.js'
import type { Store, StoredObject } from './store.js'
import { HttpError, Throttle } from './throttle.js'

/** A concurrent write, R2's rate limit, and that of the other servers. */
const REPEATED = [409, 429, 503]
const TO_READ = 's3:GetObject and s3:ListBucket'
const LARGE_BYTES = 32 * 1024

type Condition = { readonly IfMatch: string } | { readonly IfNoneMatch: '*' }

export class S3Store implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly #sdk = requireOptional('@aws-sdk/client-s3', 'a store at s3://')
  readonly #client: S3.S3Client
  readonly #bucket: string
  readonly #prefix: string
  readonly #isAmazon: boolean
  readonly #throttle: Throttle
  /** Some releases of Ceph, and Spaces, match an ETag only without its quotes. The first accepted write tells. */
  #tagForm: 'quoted' | 'bare' | undefined

  constructor({ bucket, prefix }: { readonly bucket: string; readonly prefix: string }, clock = systemClock()) {
    this.#throttle = new Throttle(clock, systemRandom(), REPEATED)
    this.#bucket = bucket
    this.#prefix = prefix
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env
    // Other servers seldom have a DNS name for each bucket, a region, or Amazon's later checksums.
    const compatible: S3.S3ClientConfig = {
      forcePathStyle: true,
      region: AWS_REGION || AWS_DEFAULT_REGION || 'us-east-1',
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    }
    this.#isAmazon = !AWS_ENDPOINT_URL_S3 && !AWS_ENDPOINT_URL
    const config = this.#isAmazon ? { followRegionRedirects: true } : compatible
    this.#client = new this.#sdk.S3Client({ ...config, maxAttempts: 1 })
  }

  read(name: string, abortSignal: AbortSignal): Promise<StoredObject | undefined> {
    return this.#send(TO_READ, abortSignal, async () => {
      const command = new this.#sdk.GetObjectCommand(this.#locate(name))
      const found = await this.#client.send(command, { abortSignal }).catch(unlessMissing)
      return found && { data: await found.Body!.transformToByteArray(), version: versionIn(found.ETag) }
    })
  }

  async write(
    name: string,
    data: Uint8Array,
    expected: string | undefined,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (expected === undefined) {
      if (data.length > LARGE_BYTES && (await this.#head(name, signal)) !== undefined) return undefined
      return this.#put(name, data, { IfNoneMatch: '*' }, signal)
    }
    if ((await this.#head(name, signal)) === undefined) return undefined
    const replace = async (form: 'quoted' | 'bare') => {
      const version = await this.#put(name, data, { IfMatch: form === 'bare' ? bare(expected) : expected }, signal)
      if (version !== undefined) this.#tagForm = form
      return version
    }
    if (this.#tagForm !== undefined) return replace(this.#tagForm)
    const version = await replace('quoted')
    if (version !== undefined) return version
    // Another server might ignore a bare ETag as malformed. So it goes only to one that has refused the current ETag.
    return bare((await this.#head(name, signal))?.ETag ?? '') === bare(expected) ? replace('bare') : undefined
  }

  async delete(name: string, abortSignal: AbortSignal): Promise<void> {
    await this.#send('s3:DeleteObject', abortSignal, () =>
      this.#client.send(new this.#sdk.DeleteObjectCommand(this.#locate(name)), { abortSignal }).catch(unlessMissing),
    )
  }

  async close(): Promise<void> {
    this.#client.destroy()
  }

  async #put(
    name: string,
    data: Uint8Array,
    condition: Condition,
    abortSignal: AbortSignal,
  ): Promise<string | undefined> {
    const codesOf503: string[] = []
    const version = await this.#send('s3:PutObject', abortSignal, async () => {
      const command = new this.#sdk.PutObjectCommand({ ...this.#locate(name), ...condition, Body: data })
      if (!this.#isAmazon) command.middlewareStack.add(closeAfterwards, { step: 'build' })
      try {
        return versionIn((await this.#client.send(command, { abortSignal })).ETag)
      } catch (error) {
        if (statusOf(error) === 503) codesOf503.push((error as Error).name)
        return statusOf(error) === 412 ? undefined : unlessMissing(error)
      }
    })
    if (version !== undefined || codesOf503.length === 0) return version
    // A write may take effect behind a 503. SlowDown is a rate limit, so it counts as a refusal unless a read disagrees.
    if (codesOf503.every(code => code === 'SlowDown')) {
      const found = await this.read(name, abortSignal)
      if (found === undefined || Buffer.compare(found.data, data) !== 0) return undefined
    }
    throw new Error(`the bucket ${this.#bucket} answers 503 and refuses the retry, so the outcome is unknown`)
  }

  #head(name: string, abortSignal: AbortSignal): Promise<S3.HeadObjectCommandOutput | undefined> {
    return this.#send(TO_READ, abortSignal, () =>
      this.#client.send(new this.#sdk.HeadObjectCommand(this.#locate(name)), { abortSignal }).catch(error => {
        if (statusOf(error) === 404) return undefined
        throw error
      }),
    )
  }

  #send<T>(permissions: string, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    return this.#throttle.send(
      () => request().catch(error => Promise.reject(this.#explain(error, permissions))),
      signal,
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
    return new HttpError(text, status, $response?.headers ?? {}, { cause })
  }
}

function unlessMissing(error: unknown): undefined {
  if ((error as Error).name !== 'NoSuchKey') throw error
}

function closeAfterwards<Args extends { request: unknown }, Result>(next: (args: Args) => Result) {
  return (args: Args): Result => {
    Object.assign((args.request as { headers: object }).headers, { connection: 'close' })
    return next(args)
  }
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
