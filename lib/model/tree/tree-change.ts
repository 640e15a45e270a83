export * from '../messages/watch-event.js'
