export * from './vote.js'
