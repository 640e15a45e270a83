/**
 * `.ci/install bench-peers`: gets ZooKeeper 3.9 from Maven Central, and Node.js 24 and 20 from npm.
 * What cannot be had is reported. The benchmarks then use Debian's ZooKeeper, and only the running Node.js.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { install } from '../../test/release/node-versions/install.js'
import { ROOT } from '../root.js'
import { NODES, nodeBinary, ZOOKEEPER } from './installed.js'

const COPY = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies'

const pom = join(ROOT, 'benchmarks/peers/pom.xml')
const markers = `-DmarkersDirectory=${join(ZOOKEEPER, 'markers')}`
rmSync(ZOOKEEPER, { recursive: true, force: true })
const maven = spawnSync('mvn', ['-B', '-q', '-f', pom, COPY, `-DoutputDirectory=${join(ZOOKEEPER, 'lib')}`, markers], {
  stdio: 'inherit',
})
if (maven.status === 0) console.log(`ZooKeeper: ${ZOOKEEPER}`)
else {
  rmSync(ZOOKEEPER, { recursive: true, force: true })
  const reason = maven.error === undefined ? 'Maven has failed' : 'apt-get install maven'
  console.log(`skipped: ZooKeeper 3.9 (${reason}). The benchmarks use Debian's package`)
}

for (const [name, version] of Object.entries(NODES)) {
  const [node, link] = [await install(version), nodeBinary(name)]
  if ('skipped' in node) console.log(`skipped: ${node.skipped}`)
  else {
    mkdirSync(dirname(link), { recursive: true })
    rmSync(link, { force: true })
    symlinkSync(node.binary, link)
    console.log(`Node.js ${node.version}: ${link}`)
  }
}
