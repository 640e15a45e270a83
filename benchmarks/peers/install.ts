/**
 * `.ci/install bench-peers`: gets ZooKeeper 3.9 from Maven Central.
 * If that fails, it says so, and the benchmarks use Debian's ZooKeeper.
 */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'
import { ZOOKEEPER } from './installed.ts'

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
