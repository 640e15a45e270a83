/** Configures the AWS SDK for Amazon, or for the server that the variables or the AWS profile name. */
import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type * as S3 from '@aws-sdk/client-s3'

export interface S3Connection {
  readonly client: S3.S3Client
  readonly isAmazon: boolean
}

/** It never rejects. A request reports what is wrong with the configuration. */
export async function openClient({ S3Client }: typeof S3): Promise<S3Connection> {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env
  const amazon = new S3Client({ followRegionRedirects: true, maxAttempts: 1 })
  const endpoint =
    AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || (await amazon.config.serviceConfiguredEndpoint?.().catch(() => ''))
  if (!endpoint) return { client: amazon, isAmazon: true }
  const region =
    AWS_REGION || AWS_DEFAULT_REGION || ((await namesRegion()) && (await amazon.config.region().catch(() => '')))
  amazon.destroy()
  // Other servers seldom have a DNS name for each bucket, a region, or Amazon's later checksums.
  const client = new S3Client({
    forcePathStyle: true,
    region: region || 'us-east-1',
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    maxAttempts: 1,
  })
  return { client, isAmazon: false }
}

/** Whether any profile has a region. Otherwise the SDK would wait for the metadata service of EC2. */
async function namesRegion(): Promise<boolean> {
  const { AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE } = process.env
  const read = async (file: string) => readFile(file.startsWith('~/') ? join(homedir(), file.slice(2)) : file, 'utf8')
  const files = [AWS_CONFIG_FILE || '~/.aws/config', AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials']
  const texts = await Promise.allSettled(files.map(read))
  return texts.some(each => each.status === 'fulfilled' && /^[ \t]*region[ \t]*=/m.test(each.value))
}
