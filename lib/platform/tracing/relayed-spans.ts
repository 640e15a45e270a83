export * from './leader-spans.js'
