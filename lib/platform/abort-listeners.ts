export * from './waits.js'
