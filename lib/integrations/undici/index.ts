/** The entry point `vivarium/undici`: HTTP requests to the members of a `Group`. Exports only. */

export { GroupDispatcher, type GroupDispatcherOptions } from './group-dispatcher.js'
