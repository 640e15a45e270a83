export { resolveAdminServer } from './client-port-options.js'
