export { readRequest } from './wire-frames.js'
