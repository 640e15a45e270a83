export * from './ensemble-config.js'
