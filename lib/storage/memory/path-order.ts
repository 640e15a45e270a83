export * from './memory-snapshot.js'
