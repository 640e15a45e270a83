/** The SQL of the adapter, on a real server. postgres.ts has the slower tests. */
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { Readable } from 'node:stream'
import { expect } from 'chai'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { systemClock } from '../../../lib/platform/clock.ts'
import { compress, concatenated } from '../../../lib/store/backup-parts.ts'
import { EncryptedStore } from '../../../lib/store/encrypted-store.ts'
import { openStore, type Store } from '../../../lib/store/index.ts'
import { framesOf } from '../../../lib/store/journal/journal-rows.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { runChecks } from '../../support/run-checks.ts'
import { eventually } from '../../support/until.ts'
import { PostgresServer } from './postgres-server.ts'

const { signal } = new AbortController()
const [FIRST, NEXT] = ['first', '0x100000005-000000000000<first']

describe('the statements of a store in PostgreSQL', function () {
  this.timeout(60_000)
  const stores: Store[] = []
  let server: PostgresServer

  const open = async (url = server.url()) => stores[stores.push(await openStore(url)) - 1]!
  const put = (store: Store, expected?: string) => store.write('a', Buffer.of(1), expected, signal)
  const get = (store: Store) => store.read('a', signal)
  const failure = (call: Promise<unknown>) => call.then(() => 'no error', String)

  before(() => {
    server = new PostgresServer({ isQuick: true })
    return server.start()
  })
  afterEach(() => Promise.all(stores.splice(0).map(store => store.close?.())))
  after(() => server.stop())

  runChecks('comply:', storeChecks({ create: (url = server.url()) => ({ open: () => openStore(url) }) }))

  it('keep an update, a delete, an insert and their timeline over a crash of a server with synchronous_commit off', async () => {
    const store = await open()
    const first = await put(store)
    const { timeline } = (await get(store))!
    for (const write of [() => put(store, first), () => store.delete('a', signal), () => put(store)]) {
      // Each is the last commit, because a later one would flush it.
      const version = await write()
      await server.crash()
      await server.resume()
      const found = await eventually(() => get(store))
      expect([found?.version, found?.timeline]).to.eql([version, version && timeline])
    }
  })

  it('refuse a replica, and after its promotion each version from before', async () => {
    const fleet = 'replicated'
    const store = await open(server.url({ fleet }))
    await put(store)
    const before = (await get(store))!
    const failOver = await server.replicate()
    const onReplica = await open(server.url({ at: 'replica', fleet }))
    expect(await failure(get(onReplica))).to.include('must lead to the primary')
    expect(await failure(put(onReplica))).to.include('must lead to the primary')
    await failOver()
    const after = (await eventually(() => get(store)))!
    expect(after.timeline).to.not.equal(before.timeline)
    expect(await put(store, before.version)).to.equal(undefined)
    await server.sql('checkpoint')
    expect(await put(store, after.version)).to.be.a('string')
  })

  it('find a row that has moved, and no other one in its former place', async () => {
    const [store, other] = [await open(), await open()]
    for (const step of ['read', 'write']) {
      await put(store)
      await server.sql('truncate vivarium.objects')
      const version = await put(store, await put(store))
      await put(other)
      await server.sql('vacuum full vivarium.objects')
      if (step === 'read') expect((await get(store))!.version).to.equal(version)
      else expect(await put(store, version)).to.be.a('string')
    }
  })

  it('fail a commit whose wait for the replica is cancelled, also for a role that gets no warnings', async () => {
    const store = await open(`${server.url()}&options=-c%20client_min_messages%3Derror`)
    const version = await put(store)
    await using _ = await server.loseReplica()
    const writing = failure(put(store, version))
    await server.waiting('SyncRep')
    await server.sql("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'")
    expect(await writing).to.include('its synchronous replica may lack the write')
  })

  it('take at most four processes while the table is locked, and go on afterwards', async () => {
    const store = await open(`${server.url()}&application_name=locked`)
    const version = await put(store)
    {
      await using session = await server.session()
      await Promise.all([get(store), get(store), get(store)])
      await session.sql('begin; lock vivarium.objects')
      const giveUp = new AbortController()
      const reading = Array.from({ length: 3 }, () => failure(store.read('a', giveUp.signal)))
      await server.waiting('Lock', 3)
      giveUp.abort()
      await Promise.all(reading)
      for (let count = 0; count < 3; count++)
        expect(await failure(store.read('a', AbortSignal.timeout(10_000)))).to.match(/still wait .*Lock relation/)
      expect(await server.sql("select count(*) from pg_stat_activity where application_name = 'locked'")).to.equal('4')
    }
    expect((await eventually(() => get(store)))!.version).to.equal(version)
  })

  it('close the idle connections when one fails, since those may lead to a former primary', async () => {
    const store = await open(`${server.url()}&application_name=failing`)
    await put(store)
    await using session = await server.session()
    const processes = async () => {
      const rows = await session.sql("select pid from pg_stat_activity where application_name = 'failing'")
      return rows.map(({ pid }) => pid)
    }
    await Promise.all([get(store), get(store)])
    const before = await processes()
    expect(before).to.have.length(2)
    await session.sql('alter table vivarium.objects rename column data to renamed')
    const error = await failure(get(store))
    await session.sql('alter table vivarium.objects rename column renamed to data')
    expect(error).not.to.equal('no error')
    await get(store)
    // Not only a wait for their end, because an idle connection also expires.
    expect((await processes()).filter(pid => !before.includes(pid))).to.have.length(1)
  })

  it('leave no process of instances that start and end while the table is locked', async () => {
    await put(await open())
    await using session = await server.session()
    await session.sql('begin; lock vivarium.objects')
    const starting = await Promise.all([open(), open()])
    for (const store of starting) void failure(get(store))
    await server.waiting('Lock', 2)
    await Promise.all(starting.map(store => store.close!()))
    await server.waiting('Lock', 0)
  })

  it('create no table beside a pg_restore, which would then fail', async () => {
    const store = await open()
    await put(store)
    const restore = await server.save()
    await using session = await server.session()
    await session.sql(`select pg_advisory_lock(1);
      create function pause() returns event_trigger language plpgsql
        as $$ begin perform pg_advisory_xact_lock(1) where session_user = 'admin'; end $$;
      create event trigger pause on ddl_command_start when tag in ('create schema') execute function pause()`)
    const restoring = restore('--clean', '--exit-on-error')
    await eventually(async () => expect(await session.sql('select from pg_locks where not granted')).to.have.length(1))
    const error = await failure(put(store))
    await session.sql('select pg_advisory_unlock(1)')
    await restoring.finally(() => session.sql('drop function pause cascade'))
    expect(error).to.include('pg_restore is running')
    expect(await get(store)).to.not.equal(undefined)
  })

  it('insert no row while the table lacks its key, and name the repair of one that has rows twice', async () => {
    const [store, other] = [await open(server.url({ fleet: 'twice' })), await open()]
    await put(store)
    await server.sql('alter table vivarium.objects drop constraint objects_pkey')
    expect(await failure(put(other))).to.include('lacks its primary key')
    expect(await get(other)).to.equal(undefined)
    await server.sql("insert into vivarium.objects values ('twice', 'a', 'later', '2')")
    await server.sql(/run: (.*)/.exec(await failure(get(store)))![1]!)
    expect((await get(store))!.version).to.match(/^later@/)
    expect(await put(other)).to.be.a('string')
  })

  it('fail at a login that makes the driver throw', async () => {
    // The server asks for GSSAPI.
    await using other = createServer(socket =>
      socket.once('data', () => socket.write(Buffer.from('520000000800000007', 'hex'))),
    )
    await once(other.listen(0, '127.0.0.1'), 'listening')
    const store = await open(`postgres://app@127.0.0.1:${(other.address() as AddressInfo).port}/shop`)
    expect(await failure(get(store))).to.match(/Unknown authentication/)
  })

  describe('for a journal (A20)', () => {
    const origin = (counter: number) => ({ zxid: zxid(1, counter), bootstrapId: FIRST })
    const backupsIn = (store: Store, clock = systemClock()) =>
      new StoredBackups(
        new EncryptedStore(store, { secrets: () => storeKeysOf(['the secret of a test']), clock }),
        clock,
      )
    let fleet = 0

    /** The base has the counter 5. */
    async function lead() {
      const url = server.url({ fleet: `journal-${++fleet}` })
      const store = await open(url)
      const backups = backupsIn(store)
      await backups.upload(origin(5), Readable.from([Buffer.of(1)]), signal)
      const writer = (await backups.journal.open({ ...origin(5), epoch: 1 }, signal))!
      const content = { time: 0, records: Buffer.of(1), appendix: new Uint8Array() }
      const compressed = await concatenated(compress([Buffer.of(1)]))
      const frames = `vivarium.objects where fleet = 'journal-${fleet}' and name like 'frame-%'`
      return {
        ...{ url, store, backups, writer, frames },
        reader: backupsIn(await open(url)),
        append: (counter: number) =>
          writer.append({ ...content, after: zxid(1, counter - 1), zxid: zxid(1, counter) }, origin(5), signal),
        upload: (counter: number) => backups.addInline({ ...origin(counter), after: zxid(1, 5), compressed }, signal),
        rows: async () => Number(await server.sql(`select count(*) from ${frames}`)),
      }
    }
    const counterIn = async (backups: StoredBackups) => (await backups.latest(signal))!.zxid.counter

    it('let a shut-out wait for a frame in flight, and refuse the next', async () => {
      const { append, reader } = await lead()
      await using session = await server.session()
      await session.sql(`select pg_advisory_lock(1);
        create function hold() returns trigger language plpgsql as 'begin perform pg_advisory_xact_lock(1); return null; end';
        create trigger hold after insert on vivarium.objects for each row execute function hold()`)
      const appending = append(6)
      await server.waiting('advisory')
      const found = reader.takeOver({ zxid: zxid(9, 1), bootstrapId: NEXT }, signal).then(() => counterIn(reader))
      await Promise.race([server.waiting('transactionid'), found])
      await session.sql('select pg_advisory_unlock(1)')
      expect([await appending, await found, await append(7)]).to.eql([true, 6, false])
      await session.sql('drop function hold cascade')
    })

    it('take frames beside the uploads of their leader, and delete only those that its last index has', async () => {
      const { append, upload, writer, rows, reader, store } = await lead()
      for (const counter of [6, 7])
        expect((await Promise.all([upload(counter - 1), append(counter)]))[1]).to.equal(true)
      await writer.review(signal)
      expect([await rows(), await counterIn(reader)]).to.eql([1, 7])
      const guard = { name: 'backup', version: (await store.read('backup', signal))!.version }
      await reader.takeOver({ zxid: zxid(9, 1), bootstrapId: NEXT }, signal)
      expect(await store.traits!.rows!.delete(framesOf(writer.id, ZERO), guard, signal)).to.equal(false)
      expect(await rows()).to.equal(1)
    })

    it('leave no row of a frame that an upload has overtaken', async () => {
      const { append, upload, writer, rows } = await lead()
      await append(6)
      await upload(7)
      await writer.review(signal)
      expect([await append(7), await append(8)]).to.eql([true, true])
      await upload(8)
      await writer.review(signal)
      expect(await rows()).to.equal(0)
    })

    it('do not go past an adapter that is made from this one, and renames its objects', async () => {
      const inner = await open()
      const store: Store = {
        ...inner,
        read: (name, ...rest) => inner.read(`my-${name}`, ...rest),
        write: (name, ...rest) => inner.write(`my-${name}`, ...rest),
        delete: (name, ...rest) => inner.delete(`my-${name}`, ...rest),
      }
      const backups = backupsIn(store)
      await backups.upload(origin(5), Readable.from([Buffer.of(1)]), signal)
      if (store.traits?.rows) await backups.journal.open({ ...origin(5), epoch: 1 }, signal)
      expect((await backups.latest(signal))?.zxid).to.eql(zxid(1, 5))
    })

    it('give a reader all writes, although the leader deletes frames between its statements', async () => {
      const { url, append, upload, writer } = await lead()
      await append(6)
      const store = await open(url)
      const read = store.read.bind(store)
      store.read = async (...given) => {
        const found = await read(...given)
        await upload(6)
        await writer.review(signal)
        return found
      }
      expect(await counterIn(backupsIn(store))).to.equal(6)
    })

    it('show a gap, and damage of the last frame', async () => {
      const { append, reader, frames } = await lead()
      for (const counter of [6, 7, 8]) await append(counter)
      const tail = async () => (await reader.latest(signal))!.journal!
      await server.sql(
        `update ${frames.replace('where', "set data = '' where")} and name = (select max(name) from ${frames})`,
      )
      expect([(await tail()).isDamaged, (await tail()).frames.length]).to.eql([true, 2])
      await server.sql(`delete from ${frames} and data = ''`)
      await server.sql(`delete from ${frames} and name = (select min(name) from ${frames})`)
      expect([(await tail()).isDamaged, (await tail()).frames.length]).to.eql([true, 0])
    })

    it('take no frame in a restored dump, although that has the version of the index', async () => {
      const store = await open()
      const guard = { name: 'a', version: '' }
      const insert = (name: string) => store.traits!.rows!.insert(name, Buffer.of(1), guard, signal)
      await server.sql('truncate vivarium.objects')
      guard.version = (await put(store, await put(store)))!
      expect(await insert('b')).to.equal(true)
      // The row even gets its former place, which is the second.
      await server.sql(`create temporary table dump as select * from vivarium.objects order by name desc;
        truncate vivarium.objects; insert into vivarium.objects select * from dump`)
      expect([(await get(store))!.version, await insert('c')]).to.eql([guard.version, false])
    })

    it('take no frame after a promotion, also once the leader has written the index again', async () => {
      const { append, upload, reader, store } = await lead()
      const failOver = await server.replicate()
      await append(6)
      await failOver()
      await eventually(() => get(store))
      expect(await append(7)).to.equal(false)
      await upload(5)
      expect(await append(8)).to.equal(false)
      expect((await eventually(() => reader.latest(signal)))!.journal).to.equal(undefined)
    })
  })
})
