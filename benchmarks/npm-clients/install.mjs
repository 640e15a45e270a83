/**
 * Installs ZooKeeper's clients from npm into this folder: `.ci/install npm-clients`.
 * `zookeeper` compiles C, with make, g++ and Python. If that fails, `node-zookeeper-client` is still installed.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'

// Without `nodedir`, node-gyp downloads Node's headers. Most installations have them already.
const prefix = path.resolve(process.execPath, '../..')
const headers = existsSync(path.join(prefix, 'include/node/node.h')) ? { npm_config_nodedir: prefix } : {}

function npm(...args) {
  const options = { cwd: import.meta.dirname, env: { ...headers, ...process.env }, stdio: 'inherit' }
  const { status, error } = spawnSync('npm', args, options)
  if (error !== undefined) throw error
  if (status !== 0) process.exit(status ?? 1)
}

// The compiler takes minutes, so a finished installation stays until Node.js or the lock file changes.
const stamp = path.join(import.meta.dirname, 'node_modules/.installed')
const wanted = `${process.version}\n${readFileSync(path.join(import.meta.dirname, 'package-lock.json'))}`
if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== wanted) {
  npm('ci', '--ignore-scripts', '--no-audit', '--no-fund')
  // The V8 of Node.js 26 lacks that constant, and nan has one in its place.
  const binding = path.join(import.meta.dirname, 'node_modules/zookeeper/src/node-zk.cpp')
  writeFileSync(binding, readFileSync(binding, 'utf8').replaceAll(', DEFAULT,', ', Nan::DEFAULT,'))
  npm('rebuild', 'zookeeper')
  writeFileSync(stamp, wanted)
}
