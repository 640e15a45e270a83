export { majority } from './quorum.js'
