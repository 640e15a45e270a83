export * from './session-table.js'
