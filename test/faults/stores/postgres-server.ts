/**
 * PostgreSQL and PgBouncer on loopback, with a replica on demand. `.ci/install postgres` gets both.
 * `PG_BIN` names the folder with the programs of another release.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { chownSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePorts } from '../../support/free-ports.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

/** Of every role. */
export const PASSWORD = 'Sesame4Ali'
const VERSIONS = '/usr/lib/postgresql'
const { PATH, PG_BIN } = process.env
const NOBODY = 65534
/** PostgreSQL refuses to run as root. */
const USER = process.getuid!() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined
/** The worst that an operator might choose: a commit is answered long before it is on disk. */
const SETTINGS = ['--synchronous_commit=off', '--wal_writer_delay=10s']
/** A crash of the server's processes loses nothing that they have written to a file. */
const QUICK = ['--fsync=off', '--shared_buffers=16MB', '--wal_retrieve_retry_interval=10ms']

export interface Place {
  readonly role?: string
  readonly database?: string
  readonly at?: 'primary' | 'replica' | 'pooler'
  readonly fleet?: string
}

export interface Session extends AsyncDisposable {
  sql(text: string, values?: unknown[]): Promise<Record<string, unknown>[]>
}

export class PostgresServer {
  readonly folder = temporaryFolder()
  readonly #bin = PG_BIN ?? join(VERSIONS, readdirSync(VERSIONS)[0]!, 'bin')
  readonly #running = new Set<ChildProcess>()
  #ports = { primary: 0, replica: 0, pooler: 0 }
  #primary: ChildProcess | undefined
  #data = 'data'
  readonly #isQuick: boolean

  /** @param isQuick for the gate: without a pooler, passwords or fsync */
  constructor({ isQuick = false } = {}) {
    this.#isQuick = isQuick
  }

  /** The role `app` owns the database `shop`, and is no superuser. */
  async start(): Promise<void> {
    const [primary, replica, pooler] = (await freePorts(3)) as [number, number, number]
    this.#ports = { primary, replica, pooler }
    if (USER !== undefined) chownSync(this.folder, NOBODY, NOBODY)
    const access = ['--auth-local=trust', `--auth-host=${this.#isQuick ? 'trust' : 'scram-sha-256'}`]
    await this.#run('initdb', '-D', 'data', '-U', 'admin', ...access, '--wal-segsize=1', '-N')
    await this.resume()
    await this.sql(`create role app login password '${PASSWORD}'`, 'postgres')
    await this.sql('create database shop owner app', 'postgres')
    if (this.#isQuick) return
    const settings = [
      ...['[databases]', `* = host=127.0.0.1 port=${primary}`, '[pgbouncer]', 'auth_type = scram-sha-256'],
      ...['auth_file = users', 'unix_socket_dir =', 'listen_addr = 127.0.0.1', `listen_port = ${pooler}`],
      ...['pool_mode = transaction', 'server_round_robin = 1', 'server_login_retry = 1', ''],
    ]
    writeFileSync(join(this.folder, 'users'), `"app" "${PASSWORD}"\n`)
    writeFileSync(join(this.folder, 'pooler.ini'), settings.join('\n'))
    this.#spawn('pgbouncer', 'pooler.ini')
    await this.#answers('pooler')
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running].map(end))
  }

  url({ role = 'app', database = 'shop', at = 'primary', fleet = randomUUID() }: Place = {}): string {
    return `postgres://${role}:${PASSWORD}@127.0.0.1:${this.#ports[at]}/${database}?fleet=${fleet}`
  }

  /** As the superuser. Resolves with the values of the result. */
  async sql(text: string, database = 'shop'): Promise<string> {
    return (await this.#run('psql', ...this.#asAdmin, '-d', database, '-Atc', text)).trim()
  }

  /** Of the superuser, for locks and transactions. */
  async session(): Promise<Session> {
    const { Client } = createRequire(import.meta.url)('pg')
    const client = new Client({ host: this.folder, port: this.#ports.primary, user: 'admin', database: 'shop' })
    await client.on('error', () => {}).connect()
    return {
      sql: async (text, values) => (await client.query(text, values)).rows,
      [Symbol.asyncDispose]: () => client.end(),
    }
  }

  /** Resolves when so many processes of the role `app` wait for this event, or for one of this type. */
  async waiting(event: string, count = 1): Promise<void> {
    const waits = `usename = 'app' and '${event}' in (wait_event, wait_event_type)`
    await eventually(async () =>
      assert.equal(await this.sql(`select count(*) from pg_stat_activity where ${waits}`), `${count}`),
    )
  }

  /** Commits wait for a synchronous replica that never comes, until the result is disposed. */
  async loseReplica(): Promise<AsyncDisposable> {
    const set = async (names: string) => {
      await this.sql(`alter system set synchronous_standby_names = '${names}'`)
      await this.sql('select pg_reload_conf()')
      await eventually(async () => assert.equal(await this.sql('show synchronous_standby_names'), names))
      // The checkpointer tells the other processes, and reads the setting before this request.
      await this.sql('checkpoint')
    }
    await set('replica')
    return { [Symbol.asyncDispose]: () => set('') }
  }

  /** Dumps the database `shop`. Resolves with a function that runs `pg_restore` on it. */
  async save(): Promise<(...options: string[]) => Promise<unknown>> {
    const file = randomUUID()
    await this.#run('pg_dump', ...this.#asAdmin, '-Fc', '-f', file, 'shop')
    return (...options) => this.#run('pg_restore', ...this.#asAdmin, ...options, '-d', 'shop', file)
  }

  /** The database `shop`, as statements. */
  dump(): Promise<string> {
    return this.#run('pg_dump', ...this.#asAdmin, 'shop')
  }

  /** As `pg_dump` does it for another environment. */
  async copyTo(database: string, dump?: string): Promise<void> {
    await this.sql(`create database ${database} owner app`)
    writeFileSync(join(this.folder, 'dump'), dump ?? (await this.dump()))
    await this.#run('psql', ...this.#asAdmin, '-f', 'dump', database)
  }

  /** The primary ends without a checkpoint. */
  crash(): Promise<void> {
    return end(this.#primary!)
  }

  async resume(...settings: string[]): Promise<void> {
    this.#primary = this.#serve(this.#data, 'primary', settings)
    await this.#answers('primary')
  }

  /** The ids of the primary's children, also of those that no view shows yet. */
  processes(): string[] {
    const { pid } = this.#primary!
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
  }

  /** Stops or continues all processes of the primary. Each is in a process group of its own. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    process.kill(this.#primary!.pid!, signal)
    for (const child of this.processes()) {
      try {
        process.kill(Number(child), signal)
      } catch (error) {
        // The process of a closed connection has just ended.
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
      }
    }
  }

  /** Starts a replica that gets no later commit. Resolves with the failover, which gives it the primary's address. */
  async replicate(): Promise<() => Promise<void>> {
    const data = randomUUID()
    await this.#run('pg_basebackup', ...this.#asAdmin, '-D', data, '-c', 'fast', '-N')
    writeFileSync(join(this.folder, data, 'standby.signal'), '')
    const replica = this.#serve(data, 'replica')
    await this.#answers('replica')
    return async () => {
      await Promise.all([end(replica), this.crash()])
      this.#data = data
      await this.resume()
      await this.#run('pg_ctl', '-D', data, '-w', 'promote')
    }
  }

  get #asAdmin(): string[] {
    return ['-h', this.folder, '-p', `${this.#ports.primary}`, '-U', 'admin']
  }

  get #options() {
    return { ...USER, cwd: this.folder, env: { PATH: `${PATH}:/usr/sbin` } }
  }

  #answers(at: NonNullable<Place['at']>): Promise<unknown> {
    return eventually(() => this.#run('pg_isready', '-h', '127.0.0.1', '-p', `${this.#ports[at]}`, '-U', 'app'))
  }

  #serve(data: string, at: 'primary' | 'replica', settings: string[] = []): ChildProcess {
    const address = ['-h', '127.0.0.1', '-k', this.folder, '-p', `${this.#ports[at]}`]
    const all = [...SETTINGS, ...(this.#isQuick ? QUICK : []), ...settings]
    return this.#spawn(join(this.#bin, 'postgres'), '-D', data, ...address, ...all)
  }

  #spawn(program: string, ...words: string[]): ChildProcess {
    const server = spawn(program, words, { ...this.#options, stdio: 'ignore' })
    this.#running.add(server.once('exit', () => this.#running.delete(server)))
    return server
  }

  async #run(program: string, ...words: string[]): Promise<string> {
    return (await promisify(execFile)(join(this.#bin, program), words, this.#options)).stdout
  }
}

async function end(server: ChildProcess): Promise<void> {
  if (server.kill('SIGQUIT')) await once(server, 'exit')
}
