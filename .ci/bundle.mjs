/**
 * Bundles the compiler's output in `dist/modules/` into the files that the package ships, so that a start reads few.
 *
 * - Each module is in one chunk, so all entry points share each class.
 * - Classes and public methods keep their names, for stack traces. In the ES modules all functions do.
 * - `dist/commonjs/` is the library once more, for tools that cannot `require` an ES module, such as Jest. Node.js
 *   never loads it: by the condition `module-sync` in package.json it takes the ES modules for `require`, too.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { isAbsolute, join, relative, resolve, sep } from 'node:path'
import { build } from 'rolldown'
import { minify, parseSync } from 'rolldown/utils'
import { dts } from 'rolldown-plugin-dts'
import { assignChunks, CHUNK_NAMES } from './chunks.mjs'

export const MODULES = 'dist/modules'
const COMMONJS = 'dist/commonjs'

/** The entry points of package.json, such as `lib/recipes/index`. */
export const EXPORTED = Object.values(JSON.parse(readFileSync('package.json', 'utf8')).exports).flatMap(entry =>
  entry.default === undefined ? [] : [entry.default.slice('./dist/'.length, -'.js'.length)],
)
const PROGRAMS = ['lib/cli/process', 'lib/worker-main']
/** `loadYaml` names its path. */
const YAML = 'lib/client/folder/yaml-file'

const inputs = (names, ending) => Object.fromEntries(names.map(name => [name, `${MODULES}/${name}${ending}`]))
const pathOf = id => relative(resolve(MODULES), id).replaceAll(sep, '/')
const isPackage = (name, importer) => importer !== undefined && !/^[.\0]/.test(name) && !isAbsolute(name)
const common = {
  platform: 'node',
  tsconfig: false,
  checks: { pluginTimings: false, emptyImportMeta: false, ineffectiveDynamicImport: false },
}

const PRIVATE = '$private$'

/** Minifies a chunk. Classes and public methods keep their names, and with `keepsAll` the other functions too. */
async function shorten(file, code, keepsAll) {
  // The minifier renames private methods, which stack traces show. So it sees them as public ones.
  const methods = new Set(keepsAll ? code.match(/#\w+(?=\()/g) : [])
  const hidden = code.replaceAll(/#\w+/g, name => (methods.has(name) ? name.replace('#', PRIVATE) : name))
  const keepNames = { function: keepsAll, class: true }
  const options = { compress: { target: 'node20', keepNames }, mangle: { keepNames, toplevel: true } }
  const { code: short, errors } = await minify(file, hidden, options)
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`)
  return wrap(file, asAscii(short.replaceAll(PRIVATE, '#')))
}

/** V8 keeps an ASCII source in half the memory. */
const asAscii = code => code.replaceAll(/[\u0080-\uffff]/g, unit => `\\u${hexOf(unit.charCodeAt(0))}`)
const hexOf = number => number.toString(16).padStart(4, '0')

const LINE_LENGTH = 120
/** A line break before an item of these lists changes no meaning. */
const LISTS = new Set(['body', 'cases', 'properties', 'elements', 'specifiers'])

/** Node.js prints the line of an uncaught error, so lines stay short. */
function wrap(file, code) {
  const starts = []
  const visit = node => {
    for (const [key, child] of Object.entries(node)) {
      if (LISTS.has(key) && Array.isArray(child)) for (const item of child) if (item !== null) starts.push(item.start)
      if (typeof child === 'object' && child !== null) visit(child)
    }
  }
  visit(parseSync(file, code).program)
  const breaks = [0]
  for (const at of starts.sort((a, b) => a - b)) if (at - breaks.at(-1) >= LINE_LENGTH) breaks.push(at)
  return breaks.map((at, index) => code.slice(at, breaks[index + 1])).join('\n')
}

/** No export is ever reassigned, and chunks import in no circle. So those of CommonJS need no getters. */
const GETTER =
  /^Object\.defineProperty\(exports, .([\w$]+)., \{\s+enumerable: true,\s+get: [^;]+ ([\w$]+);\s+\}\s+\}\)/gm

const shortening = {
  name: 'shortening',
  renderChunk: (code, { fileName, isEntry }, { dir }) =>
    shorten(fileName, isEntry ? code : code.replaceAll(GETTER, 'exports.$1 = $2'), dir !== COMMONJS),
}

/** Bundlers and Jest follow `require` in a CommonJS file, but not `createRequire` in an ES module. */
const REQUIRES = `exports.rxjs = () => require('rxjs')
exports.croner = () => require('croner')
exports['cbor-x'] = () => {
  try {
    return require('cbor-x')
  } catch {
    // This build requires no module of Node.js, which esbuild's ES modules cannot do.
    return require('cbor-x/index-no-eval')
  }
}
`

/** The modules that the package has in another form than the sources. */
const REPLACED = {
  // The fallback is for an ES module of esbuild in which the dependency is external.
  'lib/model/require-package.js': () => `
    import requires from '#requires'
    import { requireInstalled } from '../platform/installed-package.js'
    export function requirePackage(name) {
      try { return requires[name]() } catch { return requireInstalled(name) }
    }`,
  'lib/storage/level/leveldb/load-level.js': code =>
    code.replace("requireInstalled('classic-level')", "requireInstalled('./dist/lib/chunks/classic-level.cjs')"),
}

async function bundleScripts(entries, output) {
  let chunkOf
  const plugin = {
    name: 'vivarium',
    transform: {
      filter: { id: Object.keys(REPLACED).map(path => `**/${path}`) },
      handler: (code, id) => REPLACED[pathOf(id)](code),
    },
    buildEnd() {
      const importsOf = id => [pathOf(id), this.getModuleInfo(id).importedIds.map(pathOf)]
      chunkOf = assignChunks(new Map([...this.getModuleIds()].map(importsOf)))
    },
  }
  const groups = CHUNK_NAMES.map(name => ({ name, test: id => chunkOf.get(pathOf(id)) === name }))
  await build({
    ...common,
    input: inputs(entries, '.js'),
    external: isPackage,
    plugins: [plugin, shortening],
    preserveEntrySignatures: 'strict',
    // As the sources do, a module runs whenever it is imported.
    treeshake: { moduleSideEffects: (_, isExternal) => !isExternal },
    output: {
      // installed-package.ts finds the package by its own path.
      chunkFileNames: ({ name }) => `lib/${name === 'installed-package' ? 'platform' : 'chunks'}/[name].js`,
      paths: { '#requires': './requires.cjs' },
      codeSplitting: { groups },
      minifyInternalExports: true,
      comments: false,
      keepNames: true,
      minify: false,
      ...output,
    },
  })
  writeFileSync(join(output.dir, 'lib/chunks/requires.cjs'), REQUIRES)
}

/** The scripts of classic-level and of its dependencies, in one file with their licences. The binary stays apart. */
function bundleLevel() {
  const licenceOf = folder => {
    const file = readdirSync(folder).find(name => /^licen[cs]e/i.test(name))
    return `/*! ${folder.split(sep).at(-1)}\n\n${readFileSync(join(folder, file), 'utf8')}*/`
  }
  const folderOf = id => /^.*node_modules[\\/][^\\/]+/.exec(id)?.[0] ?? []
  const binding = { id: 'classic-level/binding.js', external: true }
  return build({
    ...common,
    input: 'classic-level',
    plugins: [{ name: 'binding', resolveId: { filter: { id: /^\.\/binding$/ }, handler: () => binding } }, shortening],
    output: {
      file: 'dist/lib/chunks/classic-level.cjs',
      format: 'cjs',
      comments: false,
      keepNames: true,
      minify: false,
      postBanner: ({ moduleIds }) => [...new Set(moduleIds.flatMap(folderOf))].map(licenceOf).join('\n'),
    },
  })
}

const bundlePage = (page = 'lib/monitoring/admin/page/main.js') =>
  build({
    tsconfig: false,
    input: `${MODULES}/${page}`,
    plugins: [shortening],
    output: { file: `dist/${page}`, comments: false, minify: false },
  })

const bundleDeclarations = () =>
  build({
    ...common,
    input: inputs(EXPORTED, '.d.ts'),
    external: isPackage,
    plugins: [dts({ dtsInput: true, tsconfig: false })],
    output: {
      dir: COMMONJS,
      entryFileNames: '[name].d.ts',
      chunkFileNames: 'lib/chunks/[name].d.ts',
      codeSplitting: { groups: [{ name: 'types.d', test: /\.d\.ts$/, minShareCount: 2 }] },
    },
  })

export const bundle = () =>
  Promise.all([
    bundleScripts([...EXPORTED, ...PROGRAMS], { dir: 'dist' }),
    bundleScripts([...EXPORTED, YAML], {
      dir: COMMONJS,
      format: 'cjs',
      dynamicImportInCjs: false, // Jest refuses it without a flag
    }),
    bundleLevel(),
    bundlePage(),
    bundleDeclarations(),
  ])
