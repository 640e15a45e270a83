export { quorumAmong, quorumOf } from './quorum.js'
