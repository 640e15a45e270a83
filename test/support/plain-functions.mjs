/**
 * A module hook that runs after tsx and makes simulations about 5 % faster.
 * The compiler of tsx defines a name property each time a function is created. Simulations create millions of
 * functions, and nothing here reads those names.
 *
 *   node --import tsx --import ./test/support/plain-functions.mjs …
 */
import { register } from 'node:module'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) register(import.meta.url)

/** The parameter `value` gets a number if the module has that name too. */
const KEEPS_NAMES =
  /(?<=\b__name=)\(target,value\d*\)=>__defProp\(target,"name",\{value(:value\d+)?,configurable:true\}\)/

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context)
  if (!/^file:.*\.ts(\?|$)/.test(url) || loaded.source === undefined || loaded.source === null) return loaded
  const text = typeof loaded.source === 'string' ? loaded.source : Buffer.from(loaded.source).toString()
  if (!text.includes('__defProp(target,"name"')) return loaded
  const source = text.replace(KEEPS_NAMES, 'target=>target')
  if (source === text) throw new Error(`${url}: functions are given their names in another way now`)
  return { ...loaded, source }
}
