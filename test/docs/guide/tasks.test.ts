/**
 * Runs the commands of docs/operating/tasks.md against processes with a store. The tests build on each other.
 * - The services, and each command after `kubectl exec`, have no shell and no program but `node`.
 * - Directories stand for the buckets, and the test performs the rollout of `kubectl set env`.
 */
import { execFile } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { parse, parseAllDocuments } from 'yaml'
import { type Client, connect, durable, json } from '../../../lib/index.ts'
import { shellCannotBeHidden, WITHOUT_SHELL } from '../../integration/cli/without-shell.ts'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'
import { programsOf } from '../markdown.ts'
import { stop } from '../page-commands.ts'
import { textOf } from '../page-list.ts'

const SERVICE = `
import { randomBytes } from 'node:crypto'
import { createServer } from 'node:http'
import { settings, start } from 'vivarium'
import { metricsHandler } from 'vivarium/http'
import { Lock } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
// Beside this, the other writes are too small to cause a new base in the store.
await zk.create('/large', randomBytes(100_000).toString('hex'), { ifMissing: true })
await settings(zk, '/config/shop', { defaults: { retries: 2 } })
await new Lock(zk, '/locks/report').tryAcquire()
const server = createServer(metricsHandler(zk))
server.listen({ port: 0, host: '127.0.0.1', signal: zk.signal }, () => console.log('port', server.address().port))`

/** A namespace has the store and the secret of its name. Without -i, a command gets no input. */
const KUBECTL = `kubectl() (
  if [ "$1" != exec ]; then echo "$@"; exit; fi
  case "$*" in 'exec -i '*) ;; *) exec < /dev/null ;; esac
  name=shop
  until [ "$1" = -- ]; do if [ "$1" = -n ]; then name=$2; fi; shift; done
  shift
  # Without VIVARIUM_SERVER, the command would first try port 2181, which may be the developer's own.
  export VIVARIUM_STORE="$STORES/$name" VIVARIUM_SERVER="$STORES/$name"
  if [ -z "$VIVARIUM_SECRET" ]; then export VIVARIUM_SECRET_FILE="$name.secret"; else unset VIVARIUM_SECRET_FILE; fi
  in_image "$@"
)`

const page = textOf('docs/operating/tasks.md')
const blocksOf = (language: string) =>
  [...page.matchAll(/^```(\w+)\n([^`]+)```/gm)].flatMap(([, kind, text]) => (kind === language ? text! : []))

describe('docs/operating/tasks.md', function () {
  this.timeout(120_000)
  const [definition, ...tasks] = blocksOf('sh')
  const unused = new Set(tasks)
  /** The words before a command that runs in the image. */
  let inImage: string[]
  const started: RunningProgram[] = []
  let folder: string
  let env: Record<string, string>
  let fleet: [RunningProgram, RunningProgram]
  const urlOf = (name: string) => pathToFileURL(join(folder, name)).href

  async function start(variables: NodeJS.ProcessEnv = {}): Promise<RunningProgram> {
    const [program, ...words] = [...inImage, 'node', 'shop.mjs']
    const instance = new RunningProgram(program, words, { cwd: folder, env: { ...env, ...variables } })
    started.push(instance)
    await instance.line(/^port/)
    return instance
  }

  async function withClient<T>(work: (zk: Client<unknown>) => Promise<T>, store = 'shop', secret = store): Promise<T> {
    await using zk = await connect(urlOf(store), { secretFile: join(folder, `${secret}.secret`), codec: json })
    return await work(zk)
  }
  const read = (path: string, store?: string, secret?: string) =>
    withClient(async zk => (await zk.get(path, { fresh: true })).value, store, secret)

  /** Runs the block that has these words, and resolves with its output. Rejects if a command fails. */
  async function run(words: string, replaced: Record<string, string> = {}): Promise<string> {
    const block = tasks.find(text => text.includes(words))!
    unused.delete(block)
    return type(block, replaced)
  }

  /** Runs commands in the operator's terminal. */
  async function type(commands: string, replaced: Record<string, string> = {}): Promise<string> {
    const typed = Object.entries({
      '/app/node_modules/vivarium': `'${root}'`,
      '/app/migrate': './migrate',
      's3://bucket/shop': urlOf('moved'),
      ...replaced,
    }).reduce((text, [shown, real]) => text.replaceAll(shown, real), `${definition}${commands}`)
    const script = [`in_image() { '${inImage.join("' '")}' "$@"; }`, KUBECTL, typed].join('\n')
    const { PATH } = process.env
    const options = { cwd: folder, env: { PATH, ...env, STORES: pathToFileURL(folder).href } }
    const { stdout, stderr } = await promisify(execFile)('/bin/sh', ['-ec', script], options)
    expect(stderr).to.not.match(/ENOENT|EACCES/)
    return stdout
  }

  before(async () => {
    // Inside the package, so that 'vivarium' resolves to it.
    folder = testFolder(join(builtFile(), 'tasks-'))
    mkdirSync(join(folder, 'bin'))
    symlinkSync(process.execPath, join(folder, 'bin', 'node'))
    const reason = shellCannotBeHidden()
    if (reason !== undefined) console.log(`      the image keeps /bin/sh: ${reason}`)
    inImage = [...(reason === undefined ? WITHOUT_SHELL : []), 'env', `PATH=${join(folder, 'bin')}`]
    writeFileSync(join(folder, 'shop.mjs'), SERVICE)
    writeFileSync(join(folder, 'migrate.mjs'), programsOf(page)[0]!.text)
    for (const name of ['shop', 'staging']) writeFileSync(join(folder, `${name}.secret`), `the long secret of ${name}`)
    env = {
      VIVARIUM_STORE: urlOf('shop'),
      VIVARIUM_SECRET_FILE: 'shop.secret',
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_SERVICE: 'shop',
      VIVARIUM_HISTORY_PATHS: '/config',
    }
    // Its stop leaves an older backup with the tenant.
    const first = await start()
    await withClient(zk => zk.create('/tenants/ada', { name: 'Ada' }, { parents: true }))
    await stop(first, 'SIGTERM')
    fleet = [await start(), await start()]
  })
  after(() => Promise.all(started.map(instance => instance.kill())))

  it('runs in an image without a shell, npx or curl', async () => {
    for (const program of ['sh', 'npx', 'curl', ...(shellCannotBeHidden() ? [] : ['/bin/sh'])])
      expect(await type(`kubectl exec deploy/shop -- ${program} --version || echo $?`)).to.match(/^12[67]\n$/)
  })

  it('changes a setting', async () => {
    const output = await run('settings set')
    const applied = output.match(/\(member \d+\)(?=.* applied)/g)
    expect(new Set(applied).size, output).to.equal(2)
    expect(await read('/config/shop')).to.eql({ retries: 5 })
  })

  it('refuses a wrong value as the README shows', async () => {
    const [, command, ...shown] = /\$ (vivarium settings set .*)\n +(.*)\n +(.*)/.exec(textOf('README.md'))!
    const output = await type(`! ${command} 2>&1`, { '/config': '/config/shop' })
    // The README has one instance, and this fleet has several in that line.
    const lines = output.replace(/\S+ \(member \d+\)(?:, \S+ \(member \d+\))*/, 'web-2 (member 2)').trimEnd()
    expect(lines.split('\n')).to.eql(shown)
    expect(await read('/config/shop')).to.eql({ retries: 5 })
  })

  it('shows who holds a lock', async () => {
    expect(await run('holders')).to.match(new RegExp(`shop/\\S+:${fleet[0].child.pid}\\b`))
  })

  it('gets metrics', async () => {
    const [, port] = await fleet[0].line(/^port (\d+)/)
    expect(await run('/metrics', { ':8080': `:${port}` })).to.include('vivarium_requests_total')
  })

  it('undoes a delete by the history', async () => {
    await withClient(zk => zk.delete('/config/shop'))
    await run('undo')
    expect(await read('/config/shop')).to.eql({ retries: 5 })
  })

  it('undoes a delete by an older backup', async () => {
    const time = new Date().toISOString()
    await withClient(zk => zk.delete('/tenants', { recursive: true }).then(() => durable(zk)))
    await run('--before', { '--before 10m': `--before ${time}` })
    expect(await read('/tenants/ada')).to.eql({ name: 'Ada' })
  })

  it('runs a migration with the secret in a variable, and nothing to migrate', async () => {
    await withClient(zk => zk.delete('/tenants/ada'))
    await run('migrate.mjs', { 'vivarium lock': 'export VIVARIUM_SECRET="$(cat shop.secret)"; vivarium lock' })
    await withClient(zk => zk.create('/tenants/ada', { name: 'Ada' }))
  })

  it('runs a migration in the pod of a client', async () => {
    const asClient = 'export VIVARIUM_CONNECT="$VIVARIUM_STORE"; unset VIVARIUM_STORE; vivarium lock'
    await run('migrate.mjs', { 'vivarium lock': asClient })
    expect(await read('/tenants/ada')).to.eql({ name: 'Ada', plan: 'free' })
    await withClient(zk => zk.set('/tenants/ada', { name: 'Ada' }))
  })

  it('runs a migration', async () => {
    await run('migrate.mjs')
    expect(await read('/tenants/ada')).to.eql({ name: 'Ada', plan: 'free' })
  })

  it('copies a store', async () => {
    const staging = await start({ VIVARIUM_STORE: urlOf('staging'), VIVARIUM_SECRET_FILE: 'staging.secret' })
    await run('staging')
    expect(await read('/tenants/ada', 'staging')).to.eql({ name: 'Ada', plan: 'free' })
    await stop(staging, 'SIGTERM')
  })

  it('shows a fleet that has lost one of two instances', async () => {
    await fleet[1].kill()
    expect(await eventually(() => run('status'), 60_000)).to.include('leader')
    fleet[1] = await start()
  })

  it('moves a store', async () => {
    const output = await run('kubectl set env')
    const variables = Object.fromEntries(output.match(/VIVARIUM_\S+/g)!.map(pair => pair.split('=')))
    const VIVARIUM_JOIN = output.match(/127\.0\.0\.1:\d+/g)!.join()
    for (const old of fleet) {
      // Pods have an address each. These processes share one.
      await start({ ...variables, VIVARIUM_JOIN, VIVARIUM_PEER_PORT: `${await freePorts(1)}` })
      await stop(old, 'SIGTERM')
    }
    expect(await read('/tenants/ada', 'moved', 'shop')).to.eql({ name: 'Ada', plan: 'free' })
  })

  it('has a network policy for the pods and the port of the manifest', () => {
    const { podSelector, ingress } = parse(blocksOf('yaml')[0]!).spec
    const { metadata, spec } = parseAllDocuments(textOf('examples/deploy/kubernetes.yaml'))[0]!.toJS().spec.template
    const [{ key, values }] = podSelector.matchExpressions
    expect(values).to.include(metadata.labels[key])
    expect(ingress).to.eql([
      { from: [{ podSelector }] },
      { ports: [{ port: spec.containers[0].ports[0].containerPort }] },
    ])
  })

  it('has no other commands', () => {
    expect([...unused]).to.eql([])
  })
})
