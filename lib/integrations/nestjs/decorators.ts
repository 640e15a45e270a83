/**
 * The decorators that make a method a job. They only record it; job-runner.ts starts it.
 * The record is kept by prototype and method name, so it survives other decorators that replace the method.
 */
import type { Observable } from 'rxjs'
import { badArguments } from '../../client/values/client-options.ts'
import type { Codec } from '../../client/values/codec.ts'
import { isObject } from '../../platform/option-checks.ts'
import { refuseGenerator } from '../../platform/returned-work.ts'
import type { Lease } from '../../recipes/lease/lease.ts'
import type { LeadOptions } from '../../recipes/locks/lead.ts'
import type { ItemSchema, QueueOptions } from '../../recipes/queue/queue.ts'
import type { CheckedItem, QueueItem } from '../../recipes/queue/queue-item.ts'
import type { DueRun } from '../../recipes/schedule/schedule-job.ts'
import type { CronTime, FleetCronOptions } from './cron-options.ts'

/** A decorator for a method that takes `Argument`, or nothing. It needs TypeScript's `experimentalDecorators`. */
export type JobDecorator<Argument> = <Method extends (argument: Argument) => unknown>(
  prototype: object,
  name: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void

/**
 * An option of a job that follows an observable, such as a setting. A function gets the provider, once, at the boot.
 *
 * @example (reports: Reports) => reports.config.value$.pipe(map(({ cron }) => cron))
 */
// biome-ignore lint/suspicious/noExplicitAny: the function states the class of its provider
export type LiveJobOption<T> = Observable<T> | ((provider: any) => Observable<T>)

/** The options of `@OnLeader`: those of `lead`, without the limits. */
export type OnLeaderOptions = Pick<LeadOptions, 'name' | 'acl' | 'layout'>

/** The options of `@QueueWorker`: those of `Queue`, and these. */
export interface QueueWorkerOptions<T = unknown> extends QueueOptions<T> {
  /** How many items this instance processes at once, from 1 to 1000. An observable may also emit 0. @default 1 */
  readonly concurrency?: number | LiveJobOption<number> | undefined
  /** The longest time for one item, in ms from 1, as in `Queue.work`. @default no limit */
  readonly runTimeoutMs?: number | undefined
  /** Decodes the items. @default the client's codec */
  readonly codec?: Codec<T> | undefined
}

/** What a decorator was called with. */
export type Declaration = { readonly path: string } & (
  | {
      readonly kind: 'FleetCron'
      readonly cron: CronTime | LiveJobOption<string | undefined>
      readonly options: FleetCronOptions
    }
  | { readonly kind: 'OnLeader'; readonly options: OnLeaderOptions }
  // biome-ignore lint/suspicious/noExplicitAny: a queue of any items
  | { readonly kind: 'QueueWorker'; readonly options: QueueWorkerOptions<any> }
)

const declared = new WeakMap<object, Map<string | symbol, readonly Declaration[]>>()

/**
 * Calls the method in one instance of the fleet each time the cron expression is due. See `Schedule`.
 * An error of the method is logged and kept as the outcome of the run. If it returns an observable, the run lasts until
 * that completes. The boot fails with BAD_ARGUMENTS for a wrong path, expression or option.
 *
 * It also takes the options of `@Cron`. `name` names the instance, `threshold` has no default, and runs never overlap.
 * Jobs in modules of `LazyModuleLoader` do not run. The boot also fails for two jobs with one path, and for a job in a
 * transient or request-scoped class, or in one that injects a request-scoped provider.
 *
 * @example
 * \@FleetCron('/schedules/report', '0 2 * * *', { timeZone: 'Europe/Berlin' })
 * async report({ due, lease }: DueRun) {}
 * @param path names the job for the whole ensemble
 * @param cron as for `@Cron` of `@nestjs/schedule`: five fields, six that begin with the second, or a date. An
 * observable gives expressions, or `undefined` to switch the job off, as in `Schedule.open`.
 */
export function FleetCron(
  path: string,
  cron: CronTime | LiveJobOption<string | undefined>,
  options: FleetCronOptions = {},
): JobDecorator<DueRun> {
  return declare({ kind: 'FleetCron', path, cron, options })
}

/**
 * Calls the method each time this instance becomes the leader of `path`. See `lead`.
 * - The work must end soon after `lease.signal` has aborted.
 * - If the method returns, the instance stays the leader.
 * - An observable that it returns is subscribed to for the term, as in `lead$`. A subscription ends with the term.
 * - If it throws, the error is logged, and the instance gives up the leadership. It contends again after a back-off.
 *   That doubles from 1 s up to a minute.
 *
 * The boot fails with BAD_ARGUMENTS for a wrong path or option.
 *
 * @example
 * \@OnLeader('/jobs/import')
 * async importAll(lease: Lease) {
 *   while (!lease.signal.aborted) await this.importNext(lease.signal)
 * }
 */
export function OnLeader(path: string, options: OnLeaderOptions = {}): JobDecorator<Lease> {
  return declare({ kind: 'OnLeader', path, options })
}

/**
 * Calls the method with the items of the queue at `path`, in every instance. See `Queue.work`.
 * An item is done when the method returns, or when its observable completes. After an error, which is logged, the item
 * is redelivered after a back-off. The boot fails with BAD_ARGUMENTS for a wrong path or option.
 *
 * @example
 * \@QueueWorker('/queues/mails', { schema: mailSchema, concurrency: 4 })
 * async send({ value, lease }: CheckedItem<Mail>) {}
 */
export function QueueWorker<T>(
  path: string,
  options: QueueWorkerOptions<T> & { readonly schema: ItemSchema<T> },
): JobDecorator<CheckedItem<T>>
/**
 * Without a schema, the value of an item may be undefined.
 *
 * @example
 * \@QueueWorker('/queues/mails')
 * async send({ value, lease }: QueueItem<Mail>) {}
 */
// biome-ignore lint/suspicious/noExplicitAny: without a codec, the method states the type of the items
export function QueueWorker<T = any>(path: string, options?: QueueWorkerOptions<T>): JobDecorator<QueueItem<T>>
export function QueueWorker<T>(path: string, options: QueueWorkerOptions<T> = {}): JobDecorator<QueueItem<T>> {
  return declare({ kind: 'QueueWorker', path, options })
}

function declare<Argument>(declaration: Declaration): JobDecorator<Argument> {
  return (prototype, name, descriptor) => {
    // A static method has the class as its target, and a standard decorator gets the method itself.
    if (!isObject(prototype) || typeof descriptor?.value !== 'function')
      throw badArguments(
        `@${declaration.kind}('${declaration.path}') must be on a method that is not static, ` +
          'and needs experimentalDecorators in tsconfig.json',
      )
    refuseGenerator(`@${declaration.kind} on ${String(name)}`, descriptor.value)
    const methods = declared.getOrInsertComputed(prototype, () => new Map())
    methods.set(name, [...(methods.get(name) ?? []), declaration])
  }
}

/** The decorated methods of an object, with inherited ones. An override may have decorators of its own. */
export function declarationsOf(instance: object): ReadonlyMap<string | symbol, readonly Declaration[]> {
  const prototype: object | null = Object.getPrototypeOf(instance)
  return prototype === null ? new Map() : new Map([...declarationsOf(prototype), ...(declared.get(prototype) ?? [])])
}
