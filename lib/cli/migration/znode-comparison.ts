export { differingPaths } from './tree-copy.js'
