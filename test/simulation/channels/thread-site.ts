/** An application in the main thread of a process whose peer has a thread of its own. */
import type { Client } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { Site } from '../host/site.ts'
import { ApplicationThread } from './application-thread.ts'

export class ThreadSite implements Site {
  readonly name: string
  readonly home: VirtualPeer
  readonly #thread: () => ApplicationThread | undefined

  constructor(home: VirtualPeer, timeline: Timeline, random: SeededRandom) {
    this.name = `the thread beside peer ${home.id}`
    this.home = home
    this.#thread = () => ApplicationThread.of(home, timeline, random, true)
  }

  get process(): VirtualProcess | undefined {
    return this.#thread()?.process
  }
  get ready(): boolean {
    return this.home.opened !== undefined
  }
  open<T>(options: ClientOptions<T>): Promise<Client<T>> {
    return this.#thread()!.client(options)
  }
}
