export * from './virtual-disk.js'
