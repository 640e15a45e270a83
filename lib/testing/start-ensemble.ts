export * from './open-ensemble.js'
