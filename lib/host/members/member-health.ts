export * from './voter-safety.js'
