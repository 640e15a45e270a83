export { startEnsemble } from './open-ensemble.js'
