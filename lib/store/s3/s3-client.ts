/** Configures the AWS SDK for Amazon, or for the server that the variables or the AWS profile name. */
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type * as S3 from '@aws-sdk/client-s3'

export interface S3Connection {
  readonly client: S3.S3Client
  readonly isAmazon: boolean
  /** A client with the same connections, if the SDK's sources have other credentials by now. It never rejects. */
  renew(old: S3.S3Client): Promise<S3.S3Client | undefined>
}

/** Other names in that domain are of machines and load balancers, which may run any server. */
const OF_AMAZON = /[./]s3(?:-fips)?(?:\.dualstack)?(?:[.-][a-z\d-]+)?(?:\.vpce)?\.amazonaws\.com(?:\.cn)?(?:[:/]|$)/i

/** It never rejects. A request reports what is wrong with the configuration. */
export async function openClient({ S3Client }: typeof S3): Promise<S3Connection> {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env
  const ofAmazon = { followRegionRedirects: true, maxAttempts: 1 }
  const amazon = new S3Client(ofAmazon)
  const endpoint =
    AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || (await amazon.config.serviceConfiguredEndpoint?.().catch(() => ''))
  if (!endpoint) return { client: amazon, isAmazon: true, renew: old => renewed(S3Client, ofAmazon, old) }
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
  return {
    client: new S3Client(config),
    isAmazon: OF_AMAZON.test(endpoint),
    renew: old => renewed(S3Client, config, old),
  }
}

/** The SDK renews only credentials that have an expiry, and reads each file once for the whole process. */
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
