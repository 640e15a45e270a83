/**
 * The programs that use kazoo, Curator and the C client. Each takes HOSTS ROOT ACCESS SECRETS, and then:
 * 1. prints `identity SCHEME:ID` as the server put it into an ACL, takes locks and sets watches;
 * 2. prints `midway` and keeps writing until it reads a line, with `disconnected` for each lost connection;
 * 3. prints `ok` for each check that holds, and `done` after the last one.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { folderOf, whyAbsent } from '../../../../benchmarks/npm-clients.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import { absence, classPath, PYTHON } from '../services.ts'
import { type Access, jvmFlags } from './access.ts'

export interface ClientProgram {
  readonly name: string
  readonly accesses: readonly Access[]
  /** The reason why it cannot run; undefined if it can. */
  absence(access: Access): string | undefined
  /** The command before the arguments. It may compile first. */
  command(access: Access): string[]
}

const FOLDER = resolve('test/zookeeper/interop/clients')
const DEBIAN_HEADERS = '/usr/include/zookeeper'

export const PROGRAMS: readonly ClientProgram[] = [
  {
    name: "kazoo's recipes",
    accesses: ['plain', 'tls', 'sasl'],
    absence() {
      const { status } = spawnSync(PYTHON, ['-c', 'import kazoo, puresasl'])
      return status === 0 ? undefined : 'no kazoo: apt-get install python3-kazoo python3-pure-sasl'
    },
    command: () => [PYTHON, '-u', join(FOLDER, 'kazoo_recipes.py')],
  },
  {
    name: "Curator's recipes",
    accesses: ['plain', 'tls', 'sasl'],
    absence,
    command: access => ['java', ...jvmFlags(access), '-cp', classPath(), 'CuratorRecipes'],
  },
  {
    name: "the C client's operations",
    accesses: ['plain', 'tls'],
    absence(access) {
      if (spawnSync('cc', ['--version']).status !== 0) return 'no C compiler: apt-get install gcc'
      if (access === 'plain') return existsSync(DEBIAN_HEADERS) ? undefined : 'apt-get install libzookeeper-mt-dev'
      return existsSync('/usr/include/openssl/ssl.h') ? whyAbsent('zookeeper') : 'apt-get install libssl-dev'
    },
    command(access) {
      const program = join(temporaryFolder(), 'c-client')
      const library = access === 'tls' ? libraryWithTls() : [`-I${DEBIAN_HEADERS}`, '-lzookeeper_mt']
      execFileSync('cc', ['-DTHREADED', '-pthread', '-o', program, join(FOLDER, 'c-client.c'), ...library])
      return [program]
    },
  },
]

/** Debian builds the C client without TLS. The npm package zookeeper has its sources, and has configured them. */
function libraryWithTls(): string[] {
  const root = join(folderOf('zookeeper'), 'deps/zookeeper-client-c')
  const modules = ['zookeeper', 'mt_adaptor', 'addrvec', 'recordio', 'zk_log', 'zk_hashtable']
  const sources = [...modules, 'hashtable/hashtable', 'hashtable/hashtable_itr', '../generated/zookeeper.jute']
  return [
    ...['-w', '-D_GNU_SOURCE', '-DHAVE_OPENSSL_H'],
    ...['.', 'include', 'generated'].map(folder => `-I${join(root, folder)}`),
    ...sources.map(name => join(root, 'src', `${name}.c`)),
    ...['-lssl', '-lcrypto', '-lm'],
  ]
}
