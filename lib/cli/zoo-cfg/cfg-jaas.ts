export { readJaasUsers } from './cfg-sasl.js'
