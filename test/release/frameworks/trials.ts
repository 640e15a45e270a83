/**
 * The examples that fleet.ts runs. Each has a package.json, listens on `HOST` and `PORT`, and behaves like this:
 * - `GET /readyz` answers 200 once the instance has had a quorum.
 * - `GET /flags` answers `{ "newCheckout": false }`, and `PUT /flags` changes that for all instances.
 * - `GET /search` answers 200 twenty times an hour in all instances together, and otherwise 429.
 * - A job prints `tick` and its due time every second, in one instance. An interrupted run is not repeated.
 */
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { write } from '../bundlers/project.ts'

export interface Trial {
  /** From the root of the repository. Its script `build` runs, if it has one. */
  readonly example: string
  /** The arguments of `node`. */
  readonly command: readonly string[]
  /** In place of those of its package.json. */
  readonly versions?: Readonly<Record<string, string>>
  /** It has the route `/slow` of `NEXT_SLOW_ROUTE`. */
  readonly hasSlowRoute?: boolean
  /** For the build and the instances. */
  readonly env?: NodeJS.ProcessEnv
  /** Changes the installed copy before the build. */
  readonly prepare?: (project: string) => void
  /** The framework raises SIGTERM again once it has closed. Otherwise the exit code is 0. */
  readonly endsBySignal?: boolean
  /** It makes clients reconnect while it stops. The close of its port then resets those that it has not accepted. */
  readonly resetsNewConnections?: boolean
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

/** Answers, and then works on, with the client and past the second that a stopped process has left. */
const NEXT_SLOW_ROUTE = `import { once } from 'node:events'
  import { setTimeout } from 'node:timers/promises'
  import { after } from 'next/server'
  import { start } from 'vivarium'

  export async function POST() {
    const zk = await start()
    console.log('slow request has begun')
    await once(zk.signal, 'abort')
    await setTimeout(1500)
    await zk.sync()
    after(async () => {
      await setTimeout(1500)
      await zk.sync()
      console.log('after() has ended')
    })
    return new Response('slow')
  }`

const next: Trial = {
  example: 'examples/nextjs',
  command: ['.next/standalone/server.js'],
  env: { ...nextOffline.env, NEXT_MANUAL_SIG_HANDLE: 'true', HOSTNAME: '127.0.0.1' },
  hasSlowRoute: true,
  prepare(project) {
    nextOffline.prepare(project)
    write(project, { 'app/slow/route.js': NEXT_SLOW_ROUTE })
  },
}

export const trials: Readonly<Record<string, Trial>> = {
  NestJS: { example: 'examples/nest-shop', command: ['dist/main.js'], endsBySignal: true, resetsNewConnections: true },
  Fastify: { example: 'examples/fastify', command: ['dist/server.js'] },
  Express: { example: 'examples/express', command: ['server.js'] },
  'Express 4': { example: 'examples/express', command: ['server.js'], versions: { express: '4.22.3' } },
  'Next.js standalone': next,
  'Next.js 15, without NEXT_MANUAL_SIG_HANDLE': {
    ...next,
    versions: { next: '15.5.31' },
    env: { ...next.env, NEXT_MANUAL_SIG_HANDLE: '' },
  },
}
