export * from './initial-voters.js'
