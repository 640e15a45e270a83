export * from './tree-contents.js'
