/** Runs MinIO, an S3 server, on loopback with one bucket. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3'
import { freePorts } from '../free-ports.ts'
import { removeFolder, temporaryFolder } from '../temporary-folders.ts'
import { eventually } from '../until.ts'

const { XDG_CACHE_HOME } = process.env
/** Where `.ci/install minio` puts it. */
const PROGRAM = join(XDG_CACHE_HOME || join(homedir(), '.cache'), 'vivarium/minio/bin/minio')
const START_TIMEOUT_MS = 120_000

export interface Minio {
  readonly bucket: string
  readonly port: number
  /** For signals, such as SIGSTOP. */
  readonly pid: number
  /** The variables with which the SDK finds this server, and looks nowhere else for credentials. */
  readonly env: Readonly<Record<string, string>>
  /** For a test that changes objects behind the adapter's back. */
  readonly client: S3Client
  stop(): Promise<void>
}

/** The reason to skip, or undefined. */
export function minioMissing(): string | undefined {
  return existsSync(PROGRAM) ? undefined : 'MinIO is not installed; run .ci/install minio'
}

/** @example const minio = await startMinio(); const env = { ...minio.env, VIVARIUM_STORE: `s3://${minio.bucket}/a` } */
export async function startMinio(): Promise<Minio> {
  const [folder, bucket] = [temporaryFolder('vivarium-minio-'), 'fleets']
  const [port] = (await freePorts(1)) as [number]
  const [endpoint, region] = [`http://127.0.0.1:${port}`, 'us-east-1']
  const credentials = { accessKeyId: 'vivarium', secretAccessKey: randomBytes(16).toString('hex') }
  const server = spawn(PROGRAM, ['server', '--quiet', '--address', `127.0.0.1:${port}`, join(folder, 'data')], {
    env: {
      HOME: folder,
      MINIO_ROOT_USER: credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    },
    stdio: 'ignore',
  })
  const exited = once(server, 'exit')
  const kill = () => void server.kill('SIGKILL')
  process.prependOnceListener('exit', kill)
  const client = new S3Client({ endpoint, region, credentials, forcePathStyle: true, maxAttempts: 1 })
  await eventually(() => client.send(new CreateBucketCommand({ Bucket: bucket })), START_TIMEOUT_MS, 200)
  const env = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_SESSION_TOKEN: '',
    AWS_PROFILE: '',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(folder, 'none'),
    AWS_SHARED_CREDENTIALS_FILE: join(folder, 'none'),
  }
  async function stop(): Promise<void> {
    client.destroy()
    process.off('exit', kill)
    kill()
    await exited
    removeFolder(folder)
  }
  return { bucket, port, pid: server.pid!, env, client, stop }
}
