export * from './tree/session-record.js'
