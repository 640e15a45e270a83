/**
 * Configures the AWS SDK for Amazon, or for the server that the variables or the AWS profile name.
 * It renews the credentials and the clock offset of that client.
 */
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type * as S3 from '@aws-sdk/client-s3'
import type { Clock } from '../../platform/clock.ts'
import { HttpError } from '../throttle.ts'

/** Other names in that domain are of machines and load balancers, which may run any server. */
const OF_AMAZON = /[./]s3(?:-fips)?(?:\.dualstack)?(?:[.-][a-z\d-]+)?(?:\.vpce)?\.amazonaws\.com(?:\.cn)?(?:[:/]|$)/i
/** Amazon refuses a time that is off by 15 minutes. Far smaller corrections come from the delay of an answer. */
const CORRECTION_MS_MIN = 60_000
/** Servers refuse old credentials with these. The answer to a HEAD does not name its reason. */
const OF_CREDENTIALS = [400, 401, 403]
/** Reading the credentials may run a program, or call a service. */
const RENEW_MS = 2000

export class S3Connection {
  /** It never rejects. A request reports what is wrong with the configuration. */
  readonly opened: Promise<void>
  /** Set once it has opened, and replaced for new credentials. */
  client!: S3.S3Client
  isAmazon = false
  readonly #sdk: typeof S3
  readonly #clock: Pick<Clock, 'now'>
  #config!: S3.S3ClientConfig
  #renewal: { readonly at: number; readonly done: Promise<void> } | undefined

  constructor(sdk: typeof S3, clock: Pick<Clock, 'now'>) {
    this.#sdk = sdk
    this.#clock = clock
    this.opened = openClient(sdk).then(({ client, config, isAmazon }) => {
      this.client = client
      this.#config = config
      this.isAmazon = isAmazon
    })
  }

  /** Repeats a request that old credentials or a wrong time have failed. It must reject with an `HttpError` then. */
  renewing<T>(request: () => Promise<T>): Promise<T> {
    return this.#withNewCredentials(() => this.#withServerTime(request))
  }

  async close(): Promise<void> {
    await this.opened
    this.client.destroy()
  }

  /** Repeats a refused request if the credentials have changed since they were read. */
  async #withNewCredentials<T>(request: () => Promise<T>): Promise<T> {
    const used = this.client
    try {
      return await request()
    } catch (error) {
      const isRefused = error instanceof HttpError && OF_CREDENTIALS.includes(error.status)
      if (!isRefused && (error as Error).name !== 'CredentialsProviderError') throw error
      const at = this.#clock.now()
      if (this.client === used && (this.#renewal === undefined || at >= this.#renewal.at + RENEW_MS))
        this.#renewal = { at, done: this.#renew(used) }
      await this.#renewal?.done
      if (this.client === used) throw error
      return request()
    }
  }

  async #renew(old: S3.S3Client): Promise<void> {
    const next = await renewed(this.#sdk.S3Client, this.#config, old)
    if (next !== undefined && this.client === old) this.client = next
  }

  /**
   * Repeats a request that was signed with a wrong time. The SDK takes the server's time from each answer.
   * - Only a 403 is repeated, because that has had no effect. The answer to a HEAD does not name its reason.
   * - The SDK's own `clockSkewCorrected` is missing when this machine's clock has been set right again.
   */
  async #withServerTime<T>(request: () => Promise<T>): Promise<T> {
    const { config } = this.client
    const offsetMs = config.systemClockOffset
    try {
      return await request()
    } catch (error) {
      const isCorrected = Math.abs(config.systemClockOffset - offsetMs) >= CORRECTION_MS_MIN
      if (isCorrected && error instanceof HttpError && error.status === 403) return request()
      throw error
    }
  }
}

export async function openClient({ S3Client }: typeof S3) {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env
  const ofAmazon = { followRegionRedirects: true, maxAttempts: 1 }
  const amazon = new S3Client(ofAmazon)
  const endpoint =
    AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || (await amazon.config.serviceConfiguredEndpoint?.().catch(() => ''))
  if (!endpoint) return { client: amazon, isAmazon: true, config: ofAmazon }
  const region =
    AWS_REGION || AWS_DEFAULT_REGION || ((await namesRegion()) && (await amazon.config.region().catch(() => '')))
  amazon.destroy()
  // Other servers seldom have a DNS name for each bucket, a region, or Amazon's later checksums.
  const config = {
    forcePathStyle: true,
    region: region || 'us-east-1',
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    maxAttempts: 1,
  } as const
  return { client: new S3Client(config), isAmazon: OF_AMAZON.test(endpoint), config }
}

/**
 * A client with the same connections, if the SDK's sources have other credentials by now. It never rejects.
 * The SDK renews only credentials that have an expiry, and reads each file once for the whole process.
 */
async function renewed(Client: typeof S3.S3Client, config: S3.S3ClientConfig, old: S3.S3Client) {
  const { requestHandler, systemClockOffset } = old.config
  const uncached = { ...config, requestHandler, systemClockOffset, ignoreCache: true }
  const next = new Client(uncached)
  const textOf = (client: S3.S3Client) =>
    client.config.credentials().then(
      ({ accessKeyId, secretAccessKey, sessionToken }) => `${accessKeyId} ${secretAccessKey} ${sessionToken}`,
      // The refused request has the error that counts.
      () => undefined,
    )
  const before = await textOf(old)
  const after = await textOf(next)
  return after === undefined || after === before ? undefined : next
}

/** Whether any profile has a region. Otherwise the SDK would wait for the metadata service of EC2. */
async function namesRegion(): Promise<boolean> {
  const { AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE } = process.env
  const read = async (file: string) => readFile(file.startsWith('~/') ? join(homedir(), file.slice(2)) : file, 'utf8')
  const files = [AWS_CONFIG_FILE || '~/.aws/config', AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials']
  const texts = await Promise.allSettled(files.map(read))
  return texts.some(each => each.status === 'fulfilled' && /^[ \t]*region[ \t]*=/m.test(each.value))
}
