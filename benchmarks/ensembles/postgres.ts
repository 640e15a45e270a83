/** One server of Debian's PostgreSQL on 127.0.0.1, with its defaults and without a replica. */
import { execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync } from 'node:fs'
import { chown, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../processes.ts'
import { ended, eventually } from './ensemble.ts'

export interface Postgres extends AsyncDisposable {
  /** Its name and version. */
  readonly program: string
  readonly url: string
}

const VERSIONS = '/usr/lib/postgresql'
const NOBODY = 65_534

/** Resolves with the reason if it cannot run here. */
export async function startPostgres(): Promise<Postgres | string> {
  const folders = (existsSync(VERSIONS) ? readdirSync(VERSIONS) : []).map(version => join(VERSIONS, version, 'bin'))
  const bin = folders.findLast(each => existsSync(join(each, 'initdb')))
  if (bin === undefined) return 'absent: .ci/install bench-servers'
  const [folder, [port], password] = [await temporaryFolder(), await freePorts(1), randomUUID()]
  await writeFile(join(folder, 'password'), password)
  // PostgreSQL refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined
  if (user !== undefined) for (const path of [folder, join(folder, 'password')]) await chown(path, NOBODY, NOBODY)
  const options = { ...user, cwd: folder, env: {} }
  const run = (name: string, ...args: string[]) => execFileSync(join(bin, name), args, { ...options, encoding: 'utf8' })
  run('initdb', '-D', 'data', '-U', 'bench', '--auth=password', '--pwfile=password', '--no-sync')
  const address = ['-h', '127.0.0.1', '-p', `${port}`]
  const args = ['-D', 'data', '-k', '', ...address]
  const server = owned(spawn(join(bin, 'postgres'), args, { ...options, ...OWN_GROUP, stdio: 'ignore' }))
  await eventually(async () => run('pg_isready', ...address))
  return {
    program: `PostgreSQL ${/[\d.]+/.exec(run('postgres', '--version'))}`,
    url: `postgres://bench:${password}@127.0.0.1:${port}/postgres`,
    async [Symbol.asyncDispose]() {
      await ended(server, () => server.kill('SIGQUIT'))
      await removeFolder(folder)
    },
  }
}
