export * from './acl.js'
