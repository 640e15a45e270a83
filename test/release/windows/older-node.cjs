/** The built-ins of Node.js 26 that the package uses, and that Node.js 22 lacks. Only that one starts under Wine. */
const { types } = require('node:util')

function add(target, methods) {
  for (const [name, value] of Object.entries(methods))
    if (!(name in target)) Object.defineProperty(target, name, { value, writable: true, configurable: true })
}

for (const { prototype } of [Map, WeakMap])
  add(prototype, {
    getOrInsert(key, value) {
      return this.getOrInsertComputed(key, () => value)
    },
    getOrInsertComputed(key, compute) {
      if (!this.has(key)) this.set(key, compute(key))
      return this.get(key)
    },
  })

add(Uint8Array, { fromBase64: text => new Uint8Array(Buffer.from(text, 'base64')) })
add(Uint8Array.prototype, {
  toBase64() {
    return Buffer.from(this).toString('base64')
  },
})
add(Error, { isError: types.isNativeError })
add(RegExp, { escape: text => text.replace(/[^\w\u0080-\uffff]/g, sign => `\\x${Buffer.from(sign).toString('hex')}`) })
add(Promise, { try: (work, ...given) => new Promise(resolve => resolve(work(...given))) })
