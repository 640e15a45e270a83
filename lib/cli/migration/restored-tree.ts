export { restoredZxid } from './restore.js'
