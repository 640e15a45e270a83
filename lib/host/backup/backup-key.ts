export * from './backup-header.js'
