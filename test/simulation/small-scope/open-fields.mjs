/**
 * A module hook of the small-scope search. It turns each private field `#name` of `lib/core` into an ordinary field
 * `__name` while the module is loaded.
 * So describe-state.ts can distinguish two states of a core. The files of the library stay as they are.
 *   node --import ./test/simulation/small-scope/open-fields.mjs …
 */
import { registerHooks } from 'node:module'

registerHooks({ load })

function load(url, context, nextLoad) {
  const loaded = nextLoad(url, context)
  if (!/\/lib\/core\/.*\.ts/.test(url) || loaded.source === undefined || loaded.source === null) return loaded
  const text = typeof loaded.source === 'string' ? loaded.source : Buffer.from(loaded.source).toString()
  return { ...loaded, source: text.replaceAll(/#(?=[a-zA-Z_])/g, '__') }
}
