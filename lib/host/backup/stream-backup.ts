export * from './take-backup.js'
