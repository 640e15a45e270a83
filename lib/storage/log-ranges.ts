export * from './log-validator.js'
