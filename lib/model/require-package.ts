/**
 * Loads a dependency synchronously at its first use, so that a start does not pay for it.
 * The build replaces this module by .ci/require-package.ts, which bundlers can follow.
 */
import { createRequire } from 'node:module'
import type * as CborX from 'cbor-x'
import type * as Croner from 'croner'
import type * as Rxjs from 'rxjs'

interface Packages {
  readonly 'cbor-x': typeof CborX
  readonly croner: typeof Croner
  readonly rxjs: typeof Rxjs
}

export function requirePackage<Name extends keyof Packages>(name: Name): Packages[Name] {
  return createRequire(import.meta.url)(name)
}
