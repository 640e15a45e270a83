/** The entry point `vivarium/undici`: HTTP requests to the members of a `Group`. Exports only. */

export { GroupDispatcher, type GroupDispatcherOptions, type OwnerOptions } from './group-dispatcher.ts'
