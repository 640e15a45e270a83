/** Plain `mocha`, editors and the lanes all run with these settings. Without a path, mocha runs the unit tests. */
const { join } = require('node:path')
const { pathToFileURL } = require('node:url')
const { loadOptions } = require('mocha/lib/cli/options.cjs')

const { _: paths, watch } = loadOptions([...process.argv.slice(2), '--no-config'])
const preloads = ['compile-cache.ts', 'lanes/seed-offset.mjs'].map(
  name => pathToFileURL(join(__dirname, 'test/support', name)).href,
)

module.exports = {
  // Mocha adds `spec` to the paths of its command line, so the default is set only if that has none.
  ...(paths.length === 0 && { spec: ['test/architecture', 'test/unit'] }),
  // Only new workers load changed ES modules. With one job, mocha starts none.
  ...(watch && { parallel: true, jobs: 2 }),
  recursive: true,
  extension: ['test.ts'],
  // With `node-option`, mocha would drop the other flags of Node.js, such as --inspect.
  import: preloads,
  require: [join(__dirname, 'test/support/lanes/setup.ts')],
  'watch-files': ['lib/**/*.ts', 'transports/**/*.ts', 'test/**/*.ts'],
  timeout: 20_000,
  slow: 2000,
  'forbid-only': true,
}
