export type { FolderChange, FolderPass, FolderProblem } from './folder-sync.js'
