export * from './txn.js'
