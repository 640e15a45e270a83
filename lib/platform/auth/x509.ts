export { x509Scheme } from './authenticator.js'
