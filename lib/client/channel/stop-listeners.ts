export { StopListeners } from './channel.js'
