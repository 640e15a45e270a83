export { type ListDependencies, listWatches } from './inspector.js'
