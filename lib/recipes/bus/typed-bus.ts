/** A `Bus` with a type for each subject and service. It exists only for the compiler. */
import type { Observable } from 'rxjs'
import type { Lease } from '../lease/lease.ts'
import type { WaitOptions } from '../lease/scope.ts'
import type { BusService, ServeOptions } from './service.ts'
import type { BusRecord } from './subscriptions.ts'

/**
 * The form of the type that `Bus.open` takes. Nothing checks it at run time: for that, give the client a codec with a
 * schema.
 *
 * @example
 * interface Shop {
 *   subjects: { products: string; [user: `user:${string}`]: { unread: number } }
 *   services: { orders(quantity: number): { id: number } }
 * }
 */
export interface BusTypes {
  /** The message of each subject. */
  readonly subjects?: object & { readonly [Symbol.iterator]?: never }
  /** Each service as a function from its request to its answer. */
  readonly services?: object & { readonly [Symbol.iterator]?: never }
}

/** The names of the subjects of a `TypedBus`. */
export type BusSubject<Types extends BusTypes> = Types extends { readonly subjects: infer All }
  ? keyof All & string
  : never

/** The names of the services of a `TypedBus`. */
export type BusServiceName<Types extends BusTypes> = Types extends { readonly services: infer All }
  ? keyof All & string
  : never

/** The message of a subject of a `TypedBus`. */
export type BusValue<Types extends BusTypes, Subject> = Types['subjects'][Subject & keyof Types['subjects']]

/** The request of a service of a `TypedBus`. A service that is declared with two parameters takes none. */
export type BusRequest<Types extends BusTypes, Service> =
  NonNullable<Types['services'][Service & keyof Types['services']]> extends (...given: infer Given) => unknown
    ? Given extends [unknown, unknown, ...unknown[]]
      ? never
      : Given[0]
    : never

/** The answer of a service of a `TypedBus`. */
export type BusAnswer<Types extends BusTypes, Service> =
  NonNullable<Types['services'][Service & keyof Types['services']]> extends (...given: never[]) => infer Answer
    ? Awaited<Answer>
    : never

/** What `publish` of a `TypedBus` takes. For a union of subjects, it must fit each of them. */
export type BusValueToSend<Types extends BusTypes, Subject> = (
  Subject extends unknown
    ? (value: BusValue<Types, Subject>) => void
    : never
) extends (value: infer All) => void
  ? All
  : never

/** What `request` of a `TypedBus` takes. For a union of services, it must fit each of them. */
export type BusRequestToSend<Types extends BusTypes, Service> = (
  Service extends unknown
    ? (request: BusRequest<Types, Service>) => void
    : never
) extends (request: infer All) => void
  ? All
  : never

/**
 * A `Bus` on which a wrong name or value does not compile.
 *
 * @example
 * const bus: TypedBus<Shop> = await Bus.open<Shop>(zk, '/bus')
 * const { id } = await bus.request('orders', 'ada', 3)
 */
export interface TypedBus<Types extends BusTypes> extends AsyncDisposable {
  /** The path that it was given. */
  readonly path: string
  /** See `Bus.publish`. @example await bus.publish('products', 'sku-17') */
  publish<Subject extends BusSubject<Types>>(subject: Subject, value: BusValueToSend<Types, Subject>): Promise<void>
  /** See `Bus.messages$`. @example bus.messages$('products').subscribe(record => console.log(record)) */
  messages$<Subject extends BusSubject<Types>>(subject: Subject): Observable<BusRecord<BusValue<Types, Subject>>>
  /** See `Bus.subscribers`. @example const isOnline = bus.subscribers(`user:${id}`) > 0 */
  subscribers(subject: BusSubject<Types>): number
  /** See `Bus.serve`. @example await bus.serve('orders', (customer, quantity) => order(customer, quantity)) */
  serve<Service extends BusServiceName<Types>>(
    service: Service,
    handler: (
      key: string,
      request: BusRequest<Types, Service>,
      lease: Lease,
    ) =>
      | BusAnswer<Types, Service>
      | Observable<BusAnswer<Types, Service>>
      | PromiseLike<BusAnswer<Types, Service> | Observable<BusAnswer<Types, Service>>>,
    options?: ServeOptions,
  ): Promise<BusService>
  /** See `Bus.request`. @example const { id } = await bus.request('orders', 'ada', 3) */
  request<Service extends BusServiceName<Types>>(
    service: Service,
    key: string,
    request: BusRequestToSend<Types, Service>,
    options?: WaitOptions,
  ): Promise<BusAnswer<Types, Service>>
  /** See `Bus.close`. @example await bus.close({ timeout: 5_000 }) */
  close(options?: WaitOptions): Promise<void>
}
