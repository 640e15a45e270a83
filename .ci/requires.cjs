/** Bundlers and Jest follow `require` in a CommonJS file, but not `createRequire` in an ES module. */
exports.rxjs = () => require('rxjs')
exports.croner = () => require('croner')
exports['cbor-x'] = () => {
  try {
    return require('cbor-x')
  } catch {
    // This build requires no module of Node.js, which esbuild's ES modules cannot do.
    return require('cbor-x/index-no-eval')
  }
}
