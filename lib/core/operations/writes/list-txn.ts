export * from './reconfig.js'
