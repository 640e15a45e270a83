export * from './znode-data.js'
