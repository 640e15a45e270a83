/** Runs the small programs of examples/ whose output no page shows. Checks that output, and that each one exits. */
import { expect } from 'chai'
import { builtFile, root } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('examples', function () {
  this.timeout(60_000)
  const started: RunningProgram[] = []
  const runIn = async (cwd: string, name: string, ...args: string[]): Promise<string[]> => {
    const program = new RunningProgram(process.execPath, [builtFile('examples', `${name}.js`), ...args], { cwd })
    started.push(program)
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    return program.lines
  }
  const run = (name: string, ...args: string[]) => runIn(root, name, ...args)
  afterEach(() => Promise.all(started.splice(0).map(program => program.kill())))

  it('audit-trail has the changes that were made while it did not run', async () => {
    const cwd = testFolder()
    expect(await runIn(cwd, 'audit-trail')).to.deep.equal([
      "snapshot { '/config/gateway': { retries: 2 } }",
      'changed /config/gateway { retries: 2 } -> { retries: 3 }',
      'changed /config/gateway { retries: 3 } -> { retries: 4 }',
      'deleted /config/gateway { retries: 4 } -> undefined',
    ])
  })

  it('config-subscription gets the present values, and then each change', async () => {
    const lines = await run('config-subscription')
    expect(lines.filter(line => /^(retries|\/config)/.test(line))).to.deep.equal([
      'retries: 2',
      '/config/gateway v0, /config/logging v0',
      'retries: 3',
      '/config/gateway v1, /config/logging v0',
      '/config/gateway v1, /config/logging v1',
      '/config/gateway v1',
    ])
  })

  it('job-service makes one cover for three photos, and follows a new schedule', async () => {
    expect(await run('job-service')).to.deep.equal([
      'three photos, 1 item',
      'the cover of holiday shows sunset.jpg',
      'refreshed: the cover of holiday shows sunset.jpg',
    ])
  })

  it('cluster-workers take turns under a lock', async () => {
    expect(await run('cluster-workers')).to.deep.equal(['total: 30'])
  })

  it('tcp-cluster: every process sees all three', async () => {
    const lines = await run('tcp-cluster', String(await freeBasePort(3)))
    expect(lines.sort()).to.deep.equal(['member 1 sees 1, 2, 3', 'member 2 sees 1, 2, 3', 'member 3 sees 1, 2, 3'])
  })

  it('ipc-workers do each job once', async () => {
    const lines = await run('ipc-workers')
    expect(lines.sort()).to.deep.equal(['job 1: 1', 'job 2: 4', 'job 3: 9', 'job 4: 16', 'job 5: 25', 'job 6: 36'])
  })

  it('fenced-store refuses a holder that stalled, and lost its lock', async () => {
    expect(await run('fenced-store')).to.deep.equal([
      'written: by the second holder',
      'refused: by the first holder',
      'the first holder knows: true',
    ])
  })

  it('leader-job: one leads at a time, and the next goes on where it stopped', async () => {
    expect(await run('leader-job')).to.deep.equal([
      'a process leads and goes on after step 0',
      'it has done steps 1 and 2',
      'a process leads and goes on after step 2',
      'it has done steps 3 and 4',
      'a process leads and goes on after step 4',
      'it has done steps 5 and 6',
    ])
  })

  it('leader-job-test passes: a job survives the loss of its leader', async () => {
    const lines = await run('leader-job-test')
    expect(lines.filter(line => /\bpass 1$/.test(line))).to.have.length(1)
    expect(lines.some(line => /\d+ steps, each once/.test(line))).to.equal(true)
  })

  it('storage-test passes: the storage in a file is compliant', async () => {
    const lines = await run('storage-test')
    expect(lines.filter(line => /\bfail 0$/.test(line))).to.have.length(1)
  })

  it('read-model has the same totals when it is rebuilt', async () => {
    expect(await run('read-model')).to.deep.equal([
      '{ south: 5, north: 10 }',
      '{ south: 11, north: 4 }',
      '{ south: 6, north: 4 }',
      'rebuilt: { south: 6, north: 4 }',
    ])
  })
})
