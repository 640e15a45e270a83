export * from './storage-failure.js'
