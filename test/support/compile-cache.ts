/**
 * Turns on the compile cache of Node.js for this process, its threads and its children. It also keeps the stripped
 * sources, so loading a peer takes a third of the CPU time. The library itself never turns it on.
 *
 *   node --import ./test/support/compile-cache.ts …
 */
import { enableCompileCache } from 'node:module'
import { join } from 'node:path'

const { NODE_COMPILE_CACHE = join(import.meta.dirname, '../../node_modules/.cache/compile') } = process.env
Object.assign(process.env, { NODE_COMPILE_CACHE })
enableCompileCache(NODE_COMPILE_CACHE)
