/** `close()` in a handler of a signal, in a real process. Needs a build. */
import { spawnSync } from 'node:child_process'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { onBuild } from '../../support/children.ts'

const clients = {
  'start()': 'const zk = await start({ env: {} }), close = () => zk.close()',
  'Peer.open': `const peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client(), close = () => peer.close()`,
}
const handlers = {
  'the job has added it': "process.once('SIGTERM', close)",
  'it first awaits something else': "process.once('SIGTERM', () => sleep(1).then(close))",
  'the job has added another listener before': "process.once('SIGTERM', () => {}); await listenOutside()",
}

function run(client: string, job: string) {
  const program = `
    import { AsyncResource } from 'node:async_hooks'
    import { once } from 'node:events'
    import { setTimeout as sleep } from 'node:timers/promises'
    import { Peer, start } from 'vivarium'
    import { Queue } from 'vivarium/recipes'
    ${client}
    const listenOutside = AsyncResource.bind(() => process.once('SIGTERM', close))
    const queue = new Queue(zk, '/a')
    await queue.put(undefined)
    await queue.work(async () => { ${job} }, { signal: zk.signal })
    console.log('listeners:', process.listenerCount('SIGTERM'))`
  const options = { cwd: root, encoding: 'utf8', timeout: 60_000, killSignal: 'SIGKILL' } as const
  const { status, stdout, stderr } = spawnSync(process.execPath, onBuild(program), options)
  expect(status, stderr).to.equal(0)
  return stdout
}

describe('K31: close() in a handler of a signal', function () {
  this.timeout(120_000)
  const stop = "process.kill(process.pid, 'SIGTERM')"

  for (const [name, client] of Object.entries(clients))
    for (const [how, listen] of Object.entries(handlers))
      it(`waits for the job of ${name} if ${how}`, () => {
        const job = `${listen}; ${stop}; await once(zk.signal, 'abort'); await sleep(100); console.log(await zk.create('/last'))`
        expect(run(client, job)).to.include('/last\nlisteners: 0')
      })

  it('lets the program of Peer.open go on after a job that hangs', () => {
    const job = `process.once('SIGTERM', close); ${stop}; await new Promise(() => {})`
    expect(run(clients['Peer.open'], job)).to.include('listeners: 0')
  })
})
