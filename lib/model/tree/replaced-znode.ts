export * from './history-piece.js'
