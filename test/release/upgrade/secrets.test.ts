/** A shared secret between this release and the real code of 0.2, which cannot encrypt. docs/operating/security.md. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { silentLogger } from '../../../lib/platform/logger.js'
import { healthCodeOf } from '../../../lib/platform/transport/transport-errors.js'
import { until } from '../../../lib/testing/compliance/until.js'
import { tcp } from '../../../transports/tcp/index.js'
import { freePorts } from '../../support/free-ports.js'
import { NEW, OLD, OTHER, SecretBench } from '../../support/peers/secret-transports.js'
import { steadyClock } from '../../support/steady-clock.js'
import { testFolder } from '../../support/temporary-folders.js'
import { IDS, MixedEnsemble } from './mixed-ensemble.js'
import { buildRelease, hasCommit, present, RELEASE_0_2, type Release } from './releases.js'

const WAIT_MS = 100_000

describe(`a secret beside ${RELEASE_0_2}`, function () {
  this.timeout(120_000)
  const folder = testFolder()
  let old: Release
  let bench: SecretBench
  before(async function () {
    if (!hasCommit(RELEASE_0_2)) {
      console.log(`      skipped: this copy of the repository does not have the commit ${RELEASE_0_2}`)
      this.skip()
    }
    old = await buildRelease(RELEASE_0_2, join(folder, RELEASE_0_2))
  })
  beforeEach(() => {
    bench = new SecretBench()
  })
  afterEach(() => bench.close())

  const former = (secret = OLD) => bench.listen(old.tcp({ port: 0, secret }))

  it('takes one dial in either direction, and no side sees a refusal', async () => {
    for (const secret of [OLD, [NEW, OLD]]) {
      const [theirs, ours] = [await former(), await bench.listen(tcp({ port: 0, secret }))]
      expect((await bench.link(ours, theirs)).near.connection.encrypted).to.equal(false)
      expect((await bench.link(theirs, ours)).far.connection.encrypted).to.equal(false)
    }
    expect(bench.dials).to.equal(4)
  })

  it('takes one more dial, once, if the old release has the first of two', async () => {
    const ours = tcp({ port: 0, secret: [OLD, NEW] })
    for (let i = 0; i < 3; i++) await bench.link(ours, await former())
    expect(bench.dials).to.equal(4)
  })

  it('is the same for a file of any form', async () => {
    const secretFile = join(folder, 'secret')
    for (const content of [`${OLD}\r\n`, `${OLD}\n${OTHER}\n`, Buffer.from(`\ufeff${OLD}\r\n`, 'utf16le')]) {
      await writeFile(secretFile, content)
      const [theirs, ours] = [await former(content.toString().trim()), await bench.listen(tcp({ port: 0, secretFile }))]
      await bench.link(ours, theirs)
      await bench.link(theirs, ours)
    }
    expect(bench.dials).to.equal(6)
  })

  for (const [options, reason, health] of [
    [{ secret: OTHER }, 'another shared secret', 'wrong-secret'],
    [{ secret: OLD, requireEncryption: true }, 'requireEncryption is set', 'link-refused'],
  ] as const)
    it(`is refused with "${reason}" at both sides`, async () => {
      const [theirs, ours] = [await former(), await bench.listen(tcp({ port: 0, ...options }))]
      for (const error of [...(await bench.refusal(ours, theirs)), ...(await bench.refusal(theirs, ours))]) {
        expect(error.message).to.include(reason)
        expect(healthCodeOf(error)).to.equal(health)
      }
    })

  it('keeps every write in a rolling upgrade, and shows which links are not encrypted yet', async () => {
    const ensemble = new MixedEnsemble(folder, await freePorts(3))
    const logged: string[] = []
    const log = (message: string) => void logged.push(message)
    const logger = { ...silentLogger, info: log, warn: log }
    const withSecret = (release: Release): Release => ({
      ...release,
      tcp: options => release.tcp({ ...options, secret: OLD }),
      Peer: { open: options => release.Peer.open({ ...options, logger, clock: steadyClock }) } as Release['Peer'],
    })
    const linksOf = (id: number) => ensemble.peer(id).status.members.map(({ encrypted }) => encrypted)
    try {
      await Promise.all(IDS.map(id => ensemble.start(id, withSecret(old))))
      await ensemble.roll([2, 3], withSecret(present))
      await until('one link is encrypted', () => linksOf(2).join() === 'false,,true', WAIT_MS)
      await ensemble.roll([1], withSecret(present))
      await until('all are encrypted', () => linksOf(2).join() === 'true,,true', WAIT_MS)
      // Peer 2 with 1 and 3, and peer 3 with 1.
      expect(logged.filter(message => message === 'a link is not encrypted').length).to.be.within(1, 3)
    } finally {
      await ensemble.close()
    }
  })
})
