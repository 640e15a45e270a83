/**
 * The examples that fleet.ts runs. Each has a package.json, listens on `HOST` and `PORT`, and behaves like this:
 * - `GET /readyz` answers 200 with a quorum.
 * - `GET /flags` answers `{ "newCheckout": false }`, and `PUT /flags` changes that for all instances.
 * - `GET /search` answers 200 twenty times an hour in all instances together, and otherwise 429.
 * - A job prints `tick` and its due time every second, in one instance. An interrupted run is not repeated.
 */
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { write } from '../bundlers/project.js'

export interface Trial {
  /** From the root of the repository. Its script `build` runs, if it has one. */
  readonly example: string
  /** The arguments of `node`. */
  readonly command: readonly string[]
  /** For the build and the instances. */
  readonly env?: NodeJS.ProcessEnv
  /** Changes the installed copy before the build. */
  readonly prepare?: (project: string) => void
  /** The framework raises SIGTERM again once it has closed. Otherwise the exit code is 0. */
  readonly endsBySignal?: boolean
}

/** Next.js stays on this machine: no telemetry, and no request for security advisories or for its lock file. */
export const nextOffline = {
  env: { NEXT_TELEMETRY_DISABLED: '1', NEXT_IGNORE_INCORRECT_LOCKFILE: '1' },
  prepare(project: string): void {
    renameSync(join(project, 'next.config.js'), join(project, 'example.config.js'))
    const config = `import example from './example.config.js'
      export default { ...example, experimental: { agentUpgrade: false } }`
    write(project, { 'next.config.js': config })
  },
}

export const trials: Readonly<Record<string, Trial>> = {
  NestJS: { example: 'examples/nest-shop', command: ['dist/main.js'], endsBySignal: true },
  Fastify: { example: 'examples/fastify', command: ['dist/server.js'] },
  Express: { example: 'examples/express', command: ['server.js'] },
  'Next.js standalone': {
    example: 'examples/nextjs',
    command: ['.next/standalone/server.js'],
    env: { ...nextOffline.env, NEXT_MANUAL_SIG_HANDLE: 'true', HOSTNAME: '127.0.0.1' },
    prepare: nextOffline.prepare,
  },
}
