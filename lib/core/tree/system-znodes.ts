export * from './stored-znode.js'
