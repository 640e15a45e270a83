/** The folder of the repository. It is found by the package's own name, because this file also runs from dist/. */
import { createRequire } from 'node:module'
import { dirname } from 'node:path'

export const ROOT = dirname(createRequire(import.meta.url).resolve('vivarium/package.json'))
