export { Recorder } from './transport-bench.js'
