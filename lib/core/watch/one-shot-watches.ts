import type { ClientId } from '../../model/ids.js'
import { WatchTable } from './watch-table.js'

export class OneShotWatches {
  readonly data = new WatchTable()
  readonly child = new WatchTable()

  dropClient(client: ClientId): void {
    this.data.dropClient(client)
    this.child.dropClient(client)
  }

  get size(): number {
    return this.data.size + this.child.size
  }

  count(client: ClientId): number {
    return this.data.count(client) + this.child.count(client)
  }
}
