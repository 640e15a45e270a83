/** The ACLs that locks, semaphores and elections give their znodes. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { type Acl, type Client, CREATOR_ALL_ACL, digestOf, OPEN_ACL_UNSAFE, Permission } from '../../../lib/index.ts'
import { type AclOptions, type Lease, Lock, lead, Queue, ReadWriteLock, Semaphore } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { resultOf } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'

const { READ, CREATE, ADMIN, ALL } = Permission
const USE = ALL - ADMIN
const PATH = '/app/a/b'

type Use = (zk: Client, work: (lease: Lease) => unknown, options?: AclOptions) => Promise<unknown>
const semaphore: Use = (zk, work, options) => new Semaphore(zk, PATH, { ...options, permits: 1 }).run(work)
const uses: Record<string, Use> = {
  Lock: (zk, work, options) => new Lock(zk, PATH, options).run(work),
  ReadWriteLock: (zk, work, options) => new ReadWriteLock(zk, PATH, options).read.run(work),
  Semaphore: semaphore,
  lead: (zk, work, options) => lead(zk, PATH, async lease => work(lease), options),
}

function user(name: string, perms: number) {
  return { perms, scheme: 'digest', id: digestOf(`${name}:secret`) }
}
const world = (perms: number) => ({ perms, scheme: 'world', id: 'anyone' })

describe('the znodes of a recipe', () => {
  let ensemble: Ensemble
  let root: Client
  let warnings: string[]

  beforeEach(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    root = await ensemble.client(1)
    warnings = []
  })
  afterEach(() => ensemble.close())

  async function clientOf(name: string | undefined, acl?: Acl): Promise<Client> {
    const zk = await ensemble.client(1, { identities: [], acl })
    if (name !== undefined) await zk.addAuth('digest', `${name}:secret`)
    internalsOf(zk).warn = message => warnings.push(message)
    return zk
  }

  /** Uses the recipe, and compares every znode that it has created. */
  async function expectAcl(acl: Acl, use: Use, zk: Client, options?: AclOptions): Promise<void> {
    const compare = async (): Promise<void> => {
      for await (const { path } of root.walk('/app/a')) expect((await root.getAcl(path)).acl, path).to.deep.equal(acl)
    }
    await ensemble.run(use(zk, compare, options))
    await root.delete('/app/a', { recursive: true })
  }

  for (const [recipe, use] of Object.entries(uses))
    it(`${recipe} have its option, or the client's default, or the ACL of the nearest ancestor`, async () => {
      const [parents, clients] = [[user('ann', ALL), user('bob', READ)], [user('ann', USE)]]
      await root.create('/app', undefined, { acl: parents })
      await expectAcl(parents, use, await clientOf('ann'))
      await expectAcl(parents, use, root)
      await expectAcl(clients, use, await clientOf('ann', clients))
      await expectAcl([user('ann', ALL)], use, await clientOf('ann', clients), { acl: CREATOR_ALL_ACL })
      expect(await ensemble.run(resultOf(use(await clientOf(undefined), () => 1)))).to.equal('NO_AUTH')
      for (const acl of [[], 'open', [{}]] as never[])
        expect(await resultOf((async () => use(root, () => 1, { acl }))())).to.equal('BAD_ARGUMENTS')
    })

  const cases: [string, string | undefined, Acl, Acl, RegExp?][] = [
    ['lets a client only read and create', undefined, [world(READ | CREATE)], [world(USE)]],
    ["hides the client's own password hash", 'ann', [user('ann', USE)], [user('ann', USE)]],
    ['hides an entry that adds nothing to use', undefined, [world(USE), user('bob', ALL)], [world(USE)]],
    ['hides an administrator', 'ann', [user('bob', ALL), user('ann', USE)], [user('ann', USE)], /other entries.*bob/],
    ['is unreadable', 'ann', [user('ann', CREATE)], [user('ann', ALL)], /own identities/],
  ]
  for (const [what, name, parents, expected, warning] of cases)
    it(`stay usable below an ACL that ${what}`, async () => {
      await root.create('/app', undefined, { acl: parents })
      await expectAcl(expected, semaphore, await clientOf(name))
      expect(warnings).to.have.length(warning === undefined ? 0 : 1)
      if (warning !== undefined) expect(warnings[0]).to.match(warning)
    })

  const uncopyable: [string, string | undefined, Acl][] = [
    ['hides another user', 'ann', [user('bob', USE), user('ann', USE)]],
    ['is unreadable without credentials', undefined, [world(CREATE)]],
  ]
  for (const [what, name, parents] of uncopyable)
    it(`are refused below an ACL that ${what}, unless the recipe has its own`, async () => {
      await root.create('/app', undefined, { acl: parents })
      const zk = await clientOf(name)
      expect((await refused(new Queue(zk, PATH).put(undefined as never), 'NO_AUTH')).message).to.include('option acl')
      expect(await root.exists(PATH)).to.equal(undefined)
      await new Queue(zk, PATH, { acl: OPEN_ACL_UNSAFE }).put(undefined as never)
    })
})
