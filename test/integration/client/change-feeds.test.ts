/** `changes$` as an application sees it: on one peer, over restarts with a token, and when history is gone. */
import { expect } from 'chai'
import { type Observable, Subscription } from 'rxjs'
import {
  type ChangeRecord,
  type Client,
  json,
  op,
  Peer,
  type PeerOptions,
  Permission,
  text,
} from '../../../lib/index.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { testFolder } from '../../support/temporary-folders.ts'

/** Records what a feed emits. */
class Feed {
  readonly records: ChangeRecord<string>[] = []
  end: string | undefined
  readonly #subscription = new Subscription()
  #wake = (): void => undefined

  constructor(changes: Observable<ChangeRecord<string>>) {
    const over = (end: string): void => {
      this.end = end
      this.#wake()
    }
    this.#subscription.add(
      changes.subscribe({
        next: record => {
          this.records.push(record)
          this.#wake()
        },
        error: error => over(error.code),
        complete: () => over('complete'),
      }),
    )
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>(resolve => (this.#wake = resolve))
  }

  stop(): string {
    this.#subscription.unsubscribe()
    return this.records.at(-1)!.token
  }

  /** One line a change. Those of one transaction are joined. */
  get lines(): string[] {
    return this.records.map(record => {
      if (record.type !== 'transaction') return `${record.type} ${[...record.znodes.keys()].sort().join(' ')}`
      return record.changes
        .map(({ kind, path, value, ...rest }) => {
          const before = 'previous' in rest ? ` (${rest.previous})` : ''
          return `${kind} ${path}${kind === 'deleted' ? '' : ` ${value}`}${before}`
        })
        .join(', ')
    })
  }
}

describe('changes$', () => {
  let dataDir: string
  const open = (options: Partial<PeerOptions> = {}) =>
    Peer.open({ id: 1, dataDir, tickMs: 100, clock: steadyClock, ...options })
  beforeEach(() => {
    dataDir = testFolder()
  })

  const work = async (zk: Client<string>, n: number): Promise<void> => {
    await zk.create(`/a/${n}`, 'new')
    await zk.set(`/a/${n}`, 'set')
    await zk.multi([op.set('/a', String(n)), op.create(`/a/${n}/child`, 'c'), op.set(`/a/${n}/child`, 'd')])
    await zk.delete(`/a/${n}/child`)
    await zk.create('/elsewhere', 'x', { ephemeral: true, sequential: true })
  }
  const lines = (n: number, before: string): string[] => [
    `created /a/${n} new`,
    `changed /a/${n} set (new)`,
    `changed /a ${n} (${before}), created /a/${n}/child c, changed /a/${n}/child d (c)`,
    `deleted /a/${n}/child (d)`,
  ]

  it('W12: begins with a snapshot, and emits each transaction as a whole', async () => {
    await using peer = await open()
    await using zk = await peer.client({ codec: text })
    await zk.create('/a', 'top')
    const feed = new Feed(zk.changes$('/a'))
    await feed.until(() => feed.records.length === 1)
    await work(zk, 1)
    expect(feed.lines).to.deep.equal(['snapshot /a', ...lines(1, 'top')])
    feed.stop()
  })

  it('W11: resumes after a restart from its last token, and reads what it missed from the log', async () => {
    let token: string
    {
      await using peer = await open()
      await using zk = await peer.client({ codec: text })
      await zk.create('/a', 'top')
      const feed = new Feed(zk.changes$('/a'))
      await work(zk, 1)
      await feed.until(() => feed.records.length === 5)
      token = feed.stop()
      await using other = await peer.client({ codec: text })
      await other.create('/a/member', 'host', { ephemeral: true })
      await work(zk, 2)
    }
    await using peer = await open()
    await using zk = await peer.client({ codec: text })
    await work(zk, 3)
    const feed = new Feed(zk.changes$('/a', { since: token }))
    const expected = ['created /a/member host', ...lines(2, '1'), 'deleted /a/member (host)', ...lines(3, '2')]
    await feed.until(() => feed.records.length === expected.length)
    await work(zk, 4)
    expect(feed.lines).to.deep.equal([...expected, ...lines(4, '3')])
    feed.stop()
  })

  /** A peer that keeps no log before its checkpoint, and makes one every few writes. */
  const forgetful = { logEntriesKept: 0, logBytesKept: 0, checkpointLogBytes: 1024 }
  const fill = async (zk: Client<string>): Promise<void> => {
    await zk.create('/filling', '', { ifMissing: true })
    for (let n = 0; n < 100; n++) await zk.set('/filling', 'x'.repeat(100))
  }

  it('W13: resynchronises with the whole subtree when the log no longer reaches back', async () => {
    await using peer = await open(forgetful)
    await using zk = await peer.client({ codec: text })
    for (const path of ['/a', '/a/kept', '/a/set', '/a/gone', '/b']) await zk.create(path, 'old')
    const before = new Feed(zk.changes$('/a'))
    const quiet = new Feed(zk.changes$('/b'))
    await before.until(() => before.records.length + quiet.records.length === 2)
    const [token, quietToken] = [before.stop(), quiet.stop()]
    await zk.set('/a/set', 'new')
    await zk.delete('/a/gone')
    await zk.create('/a/new', 'new')
    let feed: Feed | undefined
    // On a busy machine the log may still reach back after one round, and the feed then replays it.
    let rounds = 0
    do {
      expect(++rounds, 'rounds of writes until the log is purged').to.be.at.most(10)
      feed?.stop()
      await fill(zk)
      const next = new Feed(zk.changes$('/a', { since: token }))
      await next.until(() => next.records.length > 0)
      feed = next
    } while (feed.records[0]!.type !== 'resynchronised')
    const unchanged = new Feed(zk.changes$('/b', { since: quietToken }))
    const [record] = feed.records
    expect(feed.lines).to.deep.equal(['resynchronised /a /a/kept /a/new /a/set'])
    expect(record?.type === 'resynchronised' && record.changed).to.deep.equal(['/a/new', '/a/set'])
    await zk.set('/b', 'new')
    await unchanged.until(() => unchanged.records.length > 0)
    expect(unchanged.lines, 'nothing was missed there').to.deep.equal(['changed /b new (old)'])
    for (const each of [feed, unchanged]) each.stop()
  })

  it('refuses a token that is damaged, of another path, of the future or of another ensemble', async () => {
    await using peer = await open()
    await using zk = await peer.client({ codec: text })
    await zk.create('/a', 'top')
    const feed = new Feed(zk.changes$('/a'))
    await feed.until(() => feed.records.length === 1)
    const token = feed.stop()
    const codeOf = (path: string, since: unknown): string => {
      try {
        zk.changes$(path, { since: since as string })
        return 'none'
      } catch (error) {
        return (error as { code: string }).code
      }
    }
    for (const damaged of ['', 'v1', token.slice(1), token.replace('-', '-1'), `${token}0`])
      expect(codeOf('/a', damaged), damaged).to.equal('INVALID_TOKEN')
    expect(codeOf('/b', token)).to.equal('INVALID_TOKEN')
    expect(codeOf('/a', 5n)).to.equal('BAD_ARGUMENTS')

    await using other = await Peer.open({ id: 1, dataDir: ':memory:', tickMs: 100, clock: steadyClock })
    await using foreign = await other.client({ codec: text })
    const early = new Feed(foreign.changes$('/a', { since: token }))
    await foreign.create('/a', 'other')
    for (let n = 0; n < 10; n++) await foreign.set('/a', String(n))
    await early.until(() => early.end !== undefined)
    const late = new Feed(foreign.changes$('/a', { since: token }))
    await late.until(() => late.end !== undefined)
    expect([early.end, late.end]).to.deep.equal(['INVALID_TOKEN', 'INVALID_TOKEN'])
    expect([...early.records, ...late.records]).to.deep.equal([])
  })

  it('W7: sends a client only what it may read', async () => {
    await using peer = await open()
    await using zk = await peer.client({ codec: text })
    await using unprivileged = await peer.client({ codec: text, identities: [] })
    const secret = { acl: [{ perms: Permission.READ, scheme: 'digest', id: 'ada:x' }] }
    const publicAcl = [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }]
    await zk.create('/a', 'top')
    await zk.create('/a/secret', 's', secret)
    const feed = new Feed(unprivileged.changes$('/a'))
    await feed.until(() => feed.records.length === 1)
    await zk.set('/a/secret', 't')
    await zk.create('/a/more', 'm', secret)
    await zk.setAcl('/a/secret', publicAcl)
    await zk.set('/a/secret', 'u')
    await zk.setAcl('/a/secret', secret.acl)
    await zk.delete('/a/secret')
    await zk.set('/a', 'end')
    expect(feed.lines).to.deep.equal([
      'snapshot /a',
      'created /a/secret t',
      'changed /a/secret u (t)',
      'deleted /a/secret (u)',
      'changed /a end (top)',
    ])
    feed.stop()
  })

  it('follows one znode alone, by the paths of its client, and reports data that do not decode', async () => {
    await using peer = await open()
    await using zk = await peer.client({ codec: text })
    await using numbers = await peer.client({ codec: json, chroot: '/a' })
    await zk.create('/a', '1')
    const feed = new Feed(numbers.changes$('/', { recursive: false }))
    await feed.until(() => feed.records.length === 1)
    await zk.create('/a/below', '2')
    await zk.set('/a', 'no JSON')
    await zk.set('/a', '3')
    expect(feed.lines).to.deep.equal(['snapshot /', 'changed / undefined (1)', 'changed / 3'])
    const [, bad] = feed.records
    expect(bad?.type === 'transaction' && bad.changes[0]?.invalid?.code).to.equal('CODEC_ERROR')
    await numbers.close()
    expect(feed.end).to.equal('complete')
  })
})
