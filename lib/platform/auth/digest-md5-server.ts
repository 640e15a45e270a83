export * from './digest-md5.js'
