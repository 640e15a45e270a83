/**
 * What an operator does to the services of examples/microservices, on any platform, while customers order.
 * - No request is repeated, and only a kill may fail one.
 * - Each acknowledged order has an id of its own, and is shipped.
 */
import { type IncomingMessage, request } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { expect } from 'chai'
import { eventually } from '../../support/until.ts'

export const services = ['gateway', 'orders', 'worker'] as const
export type Service = (typeof services)[number]

const CUSTOMERS = 3
const PAUSE_MS = 50
const ORDERS_AFTER_STEP = 10

/** Each change resolves when the service is ready again. */
export interface Platform {
  /** Calls `send` with the URL of a gateway that is in service. */
  viaGateway<T>(send: (url: string) => Promise<T>): Promise<T>
  /** The output of all processes so far. */
  output(): string
  rollOut(service: Service): Promise<unknown>
  scale(service: Service, count: number): Promise<unknown>
  /** Kills one instance, which then starts again. */
  kill(service: Service): Promise<unknown>
  /** Runs the command with the variables of that service. Rejects with its output unless it exits with 0. */
  vivarium(service: Service, ...words: string[]): Promise<string>
}

export class Shop {
  readonly platform: Platform
  readonly acknowledged: number[] = []
  readonly #failures: string[] = []
  #sent = 0

  constructor(platform: Platform) {
    this.platform = platform
  }

  order(quantity: number): Promise<{ readonly status: number; readonly body: { readonly id: number } }> {
    return this.platform.viaGateway(async url => {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const options = { method: 'POST', agent: false }
        request(`${url}/orders/c${this.#sent++}/${quantity}`, options, resolve)
          .on('error', reject)
          .end()
      })
      return { status: response.statusCode!, body: (await json(response)) as { id: number } }
    })
  }

  /** Resolves with the failures of the requests that began during `act`, or soon after it. */
  async underLoad(act: () => Promise<unknown>): Promise<string[]> {
    const done = new AbortController()
    const customers = Array.from({ length: CUSTOMERS }, () => this.#keepOrdering(done.signal))
    try {
      await act()
      const wanted = this.acknowledged.length + ORDERS_AFTER_STEP
      await eventually(() => expect(this.acknowledged.length, this.#failures.at(-1)).to.be.at.least(wanted))
    } finally {
      done.abort()
      await Promise.all(customers)
    }
    return this.#failures.splice(0)
  }

  async gracefully(act: () => Promise<unknown>): Promise<void> {
    const failures = await this.underLoad(act)
    expect(failures, failures[0]).to.deep.equal([])
  }

  get unshipped(): number[] {
    const shipped = new Set([...this.platform.output().matchAll(/shipped order (\d+)/g)].map(([, id]) => Number(id)))
    return this.acknowledged.filter(id => !shipped.has(id))
  }

  async allShipped(): Promise<void> {
    expect(new Set(this.acknowledged).size).to.equal(this.acknowledged.length)
    await eventually(() => expect(this.unshipped).to.deep.equal([]))
  }

  /** The carrier of a new order. */
  async carrier(): Promise<string> {
    const shipped = new RegExp(`shipped order ${(await this.order(1)).body.id} by (\\w+)`)
    await eventually(() => expect(shipped.test(this.platform.output()), `${shipped}`).to.equal(true))
    return shipped.exec(this.platform.output())![1]!
  }

  async #keepOrdering(done: AbortSignal): Promise<void> {
    for (; !done.aborted; await pause(PAUSE_MS)) {
      const { status, body } = await this.order(1).catch(error => ({ status: String(error), body: undefined }))
      if (status === 200) this.acknowledged.push(body!.id)
      else this.#failures.push(`${status} ${JSON.stringify(body)}`)
    }
  }
}

type Step = readonly [name: string, act: (shop: Shop, platform: Platform) => Promise<unknown>]

const set = (path: string, value: object) => ['set', path, JSON.stringify(value), '--upsert', '--parents', '--wait']

/** Each step begins where the one before it has ended. */
export const steps: readonly Step[] = [
  [
    'changes a setting of members, and one of a client',
    (shop, platform) =>
      shop.gracefully(async () => {
        expect([(await shop.order(20)).status, await shop.carrier()]).to.deep.equal([422, 'post'])
        await platform.vivarium('worker', ...set('/config/orders', { quantityMax: 20 }))
        await platform.vivarium('gateway', ...set('/config/worker', { carrier: 'bike' }))
        expect([(await shop.order(20)).status, await shop.carrier()]).to.deep.equal([200, 'bike'])
      }),
  ],
  [
    'names the service that refuses a setting, and undoes that',
    (shop, platform) =>
      shop.gracefully(async () => {
        const setting = platform.vivarium('gateway', ...set('/config/orders', { quantityMax: 'many' }))
        expect(await setting.then(() => 'accepted', String)).to.match(/orders.*refuse.*quantityMax/)
        expect((await shop.order(20)).status).to.equal(200)
        await platform.vivarium('gateway', 'undo', '/config/orders')
        expect(JSON.parse(await platform.vivarium('gateway', 'get', '/config/orders'))).to.deep.equal({
          quantityMax: 20,
        })
      }),
  ],
  ...services.map(
    (service): Step => [`rolls out ${service}`, (shop, platform) => shop.gracefully(() => platform.rollOut(service))],
  ),
  [
    'keeps the settings through the rollouts, and undoes a change from before them',
    (shop, platform) =>
      shop.gracefully(async () => {
        expect([(await shop.order(20)).status, await shop.carrier()]).to.deep.equal([200, 'bike'])
        expect(await platform.vivarium('orders', 'history', '/config')).to.include('many')
        await platform.vivarium('orders', 'undo', '/config/worker')
        await eventually(async () => expect(await shop.carrier()).to.equal('post'))
      }),
  ],
  [
    'takes orders without a worker, which is no member, and ships them later',
    async (shop, platform) => {
      expect(await platform.vivarium('worker', 'status'))
        .to.include('gateway')
        .and.include('orders')
        .and.not.include('worker')
      await shop.gracefully(() => platform.scale('worker', 0))
      expect(shop.unshipped).to.have.length.of.at.least(ORDERS_AFTER_STEP - CUSTOMERS)
      await shop.gracefully(() => platform.scale('worker', 1))
      await shop.allShipped()
    },
  ],
  ['fails no request when the worker is killed', (shop, platform) => shop.gracefully(() => platform.kill('worker'))],
  ['goes on after a kill of orders', (shop, platform) => shop.underLoad(() => platform.kill('orders'))],
  ['goes on after a kill of a gateway', (shop, platform) => shop.underLoad(() => platform.kill('gateway'))],
  ['has shipped each acknowledged order', shop => shop.allShipped()],
]
