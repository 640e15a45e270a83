/**
 * A store in a bucket of S3 or of a compatible server. The version of an object is its ETag.
 * - The SDK repeats no request. After a lost answer, the repeat of a write would fail on the write's own effect.
 * - MinIO ignores `If-Match` on a missing object, so a write first asks whether the object exists. A delete between the
 *   two requests goes unnoticed there. Members write no object that they delete, except a part for a new secret.
 * - MinIO closes a connection unannounced when it refuses a write, possibly before the body is sent. So no connection
 *   serves again after a write there, and a large object is not sent if it exists.
 */
import type * as S3 from '@aws-sdk/client-s3'
import { checkName } from './object-name.js'
import { requireOptional } from './optional-package.js'
import type { Store, StoredObject } from './store.js'

/** How often a write is sent if S3 answers that a concurrent request has kept it from taking effect. */
const ATTEMPTS_MAX = 4
const LARGE_BYTES = 32 * 1024

export class S3Store implements Store {
  readonly maxBytes = 16 * 1024 * 1024
  readonly #sdk = requireOptional('@aws-sdk/client-s3', 'a store at s3://')
  readonly #client: S3.S3Client
  readonly #bucket: string
  readonly #prefix: string
  readonly #isAmazon: boolean

  constructor({ bucket, prefix }: { readonly bucket: string; readonly prefix: string }) {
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

  async read(name: string, abortSignal: AbortSignal): Promise<StoredObject | undefined> {
    const command = new this.#sdk.GetObjectCommand(this.#locate(name))
    try {
      const { Body, ETag } = await this.#client.send(command, { abortSignal })
      return { data: await Body!.transformToByteArray(), version: versionIn(ETag) }
    } catch (error) {
      if ((error as Error).name === 'NoSuchKey') return undefined
      throw this.#explain(error, 's3:GetObject and s3:ListBucket')
    }
  }

  async write(
    name: string,
    data: Uint8Array,
    expected: string | undefined,
    abortSignal: AbortSignal,
  ): Promise<string | undefined> {
    const object = this.#locate(name)
    const mustExist = expected !== undefined
    if ((mustExist || data.length > LARGE_BYTES) && (await this.#exists(object, abortSignal)) !== mustExist)
      return undefined
    const condition = expected === undefined ? { IfNoneMatch: '*' } : { IfMatch: expected }
    for (let attempt = 1; ; attempt++) {
      try {
        const command = new this.#sdk.PutObjectCommand({ ...object, ...condition, Body: data })
        if (!this.#isAmazon) command.middlewareStack.add(closeAfterwards, { step: 'build' })
        return versionIn((await this.#client.send(command, { abortSignal })).ETag)
      } catch (error) {
        const { name: code } = error as Error
        if (statusOf(error) === 412 || code === 'NoSuchKey') return undefined
        if (code !== 'ConditionalRequestConflict' || attempt === ATTEMPTS_MAX)
          throw this.#explain(error, 's3:PutObject')
      }
    }
  }

  async delete(name: string, abortSignal: AbortSignal): Promise<void> {
    await this.#client.send(new this.#sdk.DeleteObjectCommand(this.#locate(name)), { abortSignal }).catch(error => {
      if (error.name !== 'NoSuchKey') throw this.#explain(error, 's3:DeleteObject')
    })
  }

  async close(): Promise<void> {
    this.#client.destroy()
  }

  async #exists(object: S3.HeadObjectCommandInput, abortSignal: AbortSignal): Promise<boolean> {
    try {
      await this.#client.send(new this.#sdk.HeadObjectCommand(object), { abortSignal })
      return true
    } catch (error) {
      if (statusOf(error) === 404) return false
      throw this.#explain(error, 's3:GetObject and s3:ListBucket')
    }
  }

  #locate(name: string) {
    return { Bucket: this.#bucket, Key: this.#prefix + checkName(name) }
  }

  #explain(cause: unknown, permissions: string): unknown {
    const status = statusOf(cause)
    if (status === undefined) return cause
    const { name, message } = cause as Error
    const hint = status === 403 ? `. The request needs valid credentials with ${permissions}` : ''
    return new Error(`the bucket ${this.#bucket} answers ${status} ${name} (${message})${hint}`, { cause })
  }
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

function versionIn(tag: string | undefined): string {
  if (!tag) throw new Error('the answer of the S3 server has no ETag')
  return tag
}
