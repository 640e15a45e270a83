/** Three real hosts on virtual time, whose memory a story sets. */
import { expect } from 'chai'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { text } from '../../../lib/index.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'

export class MemoryWorld {
  readonly time = new VirtualTime()
  readonly ensemble: VirtualEnsemble

  constructor(peer: Partial<PeerOptions>) {
    this.ensemble = new VirtualEnsemble({ timeline: this.time, seed: 1, voters: 3, networkMs: 1, diskMs: 0, peer })
  }

  get leader(): VirtualPeer {
    return this.ensemble.running.find(({ opened }) => opened!.status.role === 'leading')!
  }

  get followers(): VirtualPeer[] {
    return this.ensemble.running.filter(peer => peer !== this.leader)
  }

  client(peer = this.leader) {
    return peer.opened!.client({ codec: text })
  }

  /** Resolves when the peer serves. Its storage is an object, so no option can give it the log of `start()`. */
  async start(peer: VirtualPeer): Promise<void> {
    const opened = await peer.start()
    Object.assign(peer.host!.options, { followsTree: { keptLog: true, checkpoints: true } })
    await opened.serving()
  }

  pass(ms: number): Promise<void> {
    return new Promise(resolve => this.time.after(ms, resolve))
  }

  async run(story: (world: this) => Promise<void>): Promise<void> {
    let hasEnded = false
    const peers = [...this.ensemble.peers.values()]
    const told = Promise.all(peers.map(peer => this.start(peer))).then(() => story(this))
    void Promise.allSettled([told]).then(() => {
      hasEnded = true
    })
    expect(await this.time.run(600_000, () => hasEnded), 'the story has ended').to.equal(true)
    for (const peer of peers) peer.crash(false)
    this.time.close()
    await told
  }
}
