export * from '../../platform/transport/transport.js'
