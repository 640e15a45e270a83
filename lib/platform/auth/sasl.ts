export { saslScheme } from './authenticator.js'
