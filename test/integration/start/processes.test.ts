/** Real processes that begin with `start()`, and differ only in their environment. Needs a build. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('processes that call start', function () {
  this.timeout(60_000)
  let cwd: string
  let programs: RunningProgram[]

  const run = (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => {
    builtFile('commonjs', 'lib', 'index.js')
    const program = new RunningProgram(process.execPath, [join(root, 'test/integration/start', file), ...args], {
      cwd,
      env,
    })
    programs.push(program)
    return program
  }
  const service = async (name: string, env: NodeJS.ProcessEnv) => {
    const [port] = await freePorts(1)
    const ask = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`)
      return `${response.status} ${await response.text()}`
    }
    return Object.assign(run('service.mjs', [name, `${port}`], env), { ask })
  }
  const stop = async (program: RunningProgram, signal: NodeJS.Signals) => {
    program.signal(signal)
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    return program.lines.filter(line => /^(work|session|peer) /.test(line))
  }
  beforeEach(() => {
    cwd = testFolder()
    programs = []
  })
  afterEach(async () => {
    await Promise.all(programs.map(program => program.kill()))
  })

  it('form an ensemble of three, take a remote client, and stop in order', async () => {
    const [ports, clientPorts] = [await freePorts(3), await freePorts(3)]
    writeFileSync(join(cwd, 'secret'), 'sixteen bytes or more\n')
    writeFileSync(join(cwd, 'operator'), 'ada:secret\n')
    const member = (name: string, instance: number) =>
      service(name, {
        NODE_APP_INSTANCE: `${instance}`,
        VIVARIUM_JOIN: ports.map(port => `tcp://127.0.0.1:${port}`).join(),
        VIVARIUM_PEER_PORT: `${ports[0]}`,
        VIVARIUM_CLIENT_PORT: `${clientPorts[0]}`,
        VIVARIUM_SECRET_FILE: 'secret',
        VIVARIUM_SASL_FILE: 'operator',
        VIVARIUM_DATA_DIR: 'data',
      })
    const servers = clientPorts.map(port => `127.0.0.1:${port}`).join()
    const [a, remote] = [
      await member('a', 0),
      await service('d', { VIVARIUM_CONNECT: servers, VIVARIUM_SASL_FILE: 'operator' }),
    ]
    await Promise.all([a, remote].map(each => each.line(/^booted$/)))
    expect(await a.ask('/livez')).to.match(/^200 /)
    expect(await a.ask('/readyz')).to.match(/^503 .*"seed-silent"/)
    expect(await remote.ask('/readyz')).to.match(/^503 .*no server answers/)
    expect(await remote.ask('/metrics'))
      .to.match(/^200 /)
      .and.include('vivarium_healthy 0')

    const [b, c] = [await member('b', 1), await member('c', 2)]
    for (const each of [a, b, c, remote]) await Promise.all([each.line(/^services: a,b,c,d$/), each.line(/^working$/)])
    for (const each of [a, remote]) expect(await each.ask('/readyz')).to.match(/^200 /)
    expect(await a.ask('/metrics')).to.include('vivarium_serving 1')

    const from = a.lines.length
    const ends = await Promise.all([stop(remote, 'SIGINT'), stop(c, 'SIGUSR2')])
    expect(ends).to.deep.equal([
      ['work ended', 'session closed'],
      ['work ended', 'session closed', 'peer closed'],
    ])
    await Promise.all([a.line(/^services: a,b$/, from), a.line(/^members: 2$/, from)])
    expect(await stop(b, 'SIGTERM')).to.deep.equal(['work ended', 'session closed', 'peer closed'])
    await a.line(/^services: a$/, from)
    expect(a.lines.findLast(line => line.startsWith('members'))).to.equal('members: 2')
  })

  it('keep using a directory whose name is in quotes if it has data, and warn', async () => {
    mkdirSync(join(cwd, '"data"'))
    writeFileSync(join(cwd, '"data"', 'first-start'), '')
    const program = await service('a', { VIVARIUM_DATA_DIR: '"data"' })
    await Promise.all([program.line(/VIVARIUM_DATA_DIR stays in use/), program.line(/^working$/)])
    expect(['"data"/identity', 'data'].map(name => existsSync(join(cwd, name)))).to.deep.equal([true, false])
  })

  it('are refused if a variable of .env has not reached them', async () => {
    writeFileSync(join(cwd, '.env'), '\ufeffVIVARIUM_CONNECT="127.0.0.1:1"\r\n', 'utf16le')
    const program = await service('a', OF_READER)
    await program.line(/BAD_OPTIONS.*VIVARIUM_CONNECT is in \.env/)
    expect(await program.ended).to.deep.equal({ code: 1, signal: null })
  })

  it('serve a script that has their variables, and refuse a second instance', async () => {
    const env = { VIVARIUM_DATA_DIR: 'data' }
    const [port] = await freePorts(1)
    const first = run('service.mjs', ['threaded', `${port}`], env)
    await first.line(/^working$/)
    const script = run('script.mjs', [], env)
    expect(await script.ended, script.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    expect(script.lines).to.include.members(['causes: beside-service', 'read: 1'])
    await first.line(/^services: script,threaded$/)
    await run('service.mjs', ['threaded', `${port}`], env).line(/DATA_DIR_LOCKED/)
    expect(await stop(first, 'SIGTERM')).to.deep.equal(['work ended', 'session closed', 'peer closed'])
  })

  it('serve a script as numbered members in memory, and end it when they have gone', async () => {
    const [ports, clientPorts] = [await freePorts(3), await freePorts(3)]
    const env = {
      VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
      VIVARIUM_PEER_PORT: `${ports[0]}`,
      VIVARIUM_CLIENT_PORT: `${clientPorts[0]}`,
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_SASL: 'ada:secret',
      VIVARIUM_DATA_DIR: ':memory:',
    }
    const members = await Promise.all(['0', '1', '2'].map(name => service(name, { ...env, NODE_APP_INSTANCE: name })))
    await Promise.all(members.map(each => each.line(/^working$/)))
    const script = run('script.mjs', ['stay'], env)
    await Promise.all([script.line(/^read: 1$/), ...members.map(each => each.line(/^services: 0,1,2,script$/))])
    expect(members.flatMap(({ lines }) => lines)).to.not.include('members: 4')
    await Promise.all(members.map(each => stop(each, 'SIGTERM')))
    await script.line(/^ended: CONNECTION_LOSS$/)
  })

  it('exit with 1 when their client fails', async () => {
    const lone = await service('a', {})
    await lone.line(/^working$/)
    await lone.ask('/fail')
    expect((await lone.ended).code).to.equal(1)
    expect(lone.lines).to.include.members(['work failed: AUTH_FAILED', 'peer closed'])
  })

  it('get the same client from another copy of the package, and a new one after close', async () => {
    const program = run('reload.mjs', [], { VIVARIUM_DATA_DIR: 'data', VIVARIUM_LOG_LEVEL: 'error' })
    await program.line(/^working$/)
    await stop(program, 'SIGTERM')
    expect(program.lines).to.deep.equal([
      'another copy: true',
      'the same client: true',
      'listeners: 1',
      'a new client: true, with 1',
      'working',
      'the same client while it stops: true, with 1',
      'the peer is closed',
    ])
  })
})
