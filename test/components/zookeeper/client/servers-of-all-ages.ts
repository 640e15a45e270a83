/**
 * One server of each dialect. All have the SASL user `bob` with the password `secret`.
 * ZOOKEEPER_JARS names more versions of Apache ZooKeeper: folders with their jars, separated as in PATH.
 */
import { writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { Peer } from '../../../../lib/index.ts'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import { testFolder } from '../../../support/temporary-folders.ts'
import { ApacheEnsemble, apacheAbsence } from '../../../support/zookeeper/apache-ensemble.ts'

export interface AgedServer {
  readonly name: string
  /** Why it cannot run. */
  readonly absence?: string | undefined
  readonly unknown?: readonly number[]
  start(): Promise<{ readonly address: string; stop(): Promise<void> }>
}

const since37 = [OpCode.whoAmI]
const since36 = [
  ...since37,
  OpCode.addWatch,
  OpCode.setWatches2,
  OpCode.multiRead,
  OpCode.getEphemerals,
  OpCode.getAllChildrenNumber,
]
const since35 = [
  ...since36,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTtl,
  OpCode.checkWatches,
  OpCode.removeWatches,
]

async function vivarium() {
  const clientPort = { port: 0, host: '127.0.0.1', sasl: { users: { bob: 'secret' } } }
  const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort })
  return { address: `127.0.0.1:${peer.clientPort!.port}`, stop: () => peer.close() }
}

async function apache(classPath?: string[]) {
  const folder = testFolder()
  const jaas = join(folder, 'jaas.conf')
  await writeFile(jaas, 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };')
  const ensemble = await ApacheEnsemble.start({
    size: 1,
    classPath,
    lines: ['authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider'],
    jvmFlags: [`-Djava.security.auth.login.config=${jaas}`],
  })
  return { address: ensemble.connectString, stop: () => ensemble.stop() }
}

const { ZOOKEEPER_JARS } = process.env

export const agedServers: readonly AgedServer[] = [
  { name: 'vivarium', start: vivarium },
  { name: 'vivarium with the requests of 3.6', unknown: since37, start: vivarium },
  { name: 'vivarium with the requests of 3.5', unknown: since36, start: vivarium },
  { name: 'vivarium with the requests of 3.4', unknown: since35, start: vivarium },
  { name: 'Apache ZooKeeper', absence: apacheAbsence(), start: () => apache() },
  ...(ZOOKEEPER_JARS?.split(delimiter) ?? []).map(name => ({ name, start: () => apache([join(name, '*')]) })),
]
