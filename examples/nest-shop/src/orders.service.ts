import { Injectable, Logger } from '@nestjs/common'
import { ConfigService } from '@nestjs/config'
import { Client } from 'vivarium'
import { FleetCron, OnLeader, QueueWorker } from 'vivarium/nestjs'
import { type DueRun, type Lease, Queue, type QueueItem } from 'vivarium/recipes'

interface Order {
  product: number
  checkout: 'new' | 'classic'
}

@Injectable()
export class OrdersService {
  private readonly logger = new Logger(OrdersService.name)
  private readonly queue: Queue<Order>

  constructor(
    zk: Client<Order>,
    private readonly config: ConfigService,
  ) {
    this.queue = new Queue(zk, '/queues/orders')
  }

  async place(product: number): Promise<Order> {
    const order: Order = { product, checkout: this.config.get('shop.newCheckout') ? 'new' : 'classic' }
    await this.queue.put(order)
    return order
  }

  @QueueWorker('/queues/orders', { concurrency: 4 })
  ship({ value }: QueueItem<Order>) {
    this.logger.log(`shipping product ${value?.product}`)
  }

  @FleetCron('/schedules/expire-carts', '* * * * * *', { attempts: 1 })
  expireCarts({ due }: DueRun) {
    this.logger.log(`tick ${due.toISOString()}: expiring carts`)
  }

  @OnLeader('/jobs/watch-shipments')
  watchShipments(lease: Lease) {
    const watching = this.queue.taken$.subscribe(({ length }) => this.logger.log(`${length} orders are being shipped`))
    lease.signal.addEventListener('abort', () => watching.unsubscribe())
  }
}
