export * from './log-replay.js'
