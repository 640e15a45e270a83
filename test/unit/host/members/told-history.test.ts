import { expect } from 'chai'
import { MemberOptions } from '../../../../lib/host/members/member-options.ts'
import { resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { tcp } from '../../../../transports/tcp/index.ts'

describe('the history of a fleet', () => {
  /** How many frames a member sends on an open link when it learns of a new path. */
  async function framesOf(role: string): Promise<number> {
    let frames = 0
    const transport = tcp({ port: 2888, secret: 'the secret of this test' })
    const host = {
      core: { status: { role } },
      links: { all: [{ sendFrame: () => frames++ }] },
      onChange: () => () => {},
      keepHistoryForOthers() {},
    }
    const options = new MemberOptions(
      host as never,
      resolvePeerOptions({ store: 's3://bucket/shop', bootstrap: 'single', dataDir: ':memory:', transport }),
    )
    await options.open()
    frames = 0
    options.receivedHistory({ paths: ['/config'], ageMs: 1000 })
    return frames
  }

  it('A39: comes only from the leader, since the older list of a follower would end a new path', async () => {
    expect([await framesOf('leading'), await framesOf('following')]).to.eql([1, 0])
  })
})
