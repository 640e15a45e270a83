export { start } from './peer.js'
