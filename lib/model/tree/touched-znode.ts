export * from './znode.js'
