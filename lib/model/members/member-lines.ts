export * from './server-lines.js'
