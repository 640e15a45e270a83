/**
 * `vivarium lock` and `elect` as processes. Their programs inherit the pipes of the test, so `ended` also says that no
 * child is left.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect } from 'chai'
import type { RunningProgram } from '../../support/running-program.ts'
import { Workplace } from './servers.ts'

/** The child announces itself, so it has its own signal handlers by then. */
const WAIT = `sh -c 'echo "holds $VIVARIUM_LEASE $VIVARIUM_FENCE"; exec sleep 90' & wait; wait`
const HOLDS = /^holds (\S+) (\d+)/

describe('vivarium lock and elect', function () {
  this.timeout(60_000)
  const place = new Workplace()
  const script = (line: string, text = WAIT) => place.spawn(...line.split(' '), '--', 'sh', '-c', text)

  it('kills a program and its children that ignore SIGTERM after a loss', async () => {
    const holder = script('lock /a --grace 50', `trap '' TERM; ${WAIT}`)
    await place.run(`delete ${(await holder.line(HOLDS))[1]}`)
    expect((await holder.ended).code).to.equal(79)
    expect(holder.lines.join()).to.include('LEASE_LOST')
  })

  it('stops the program when the network goes silent', async () => {
    const sockets: Socket[] = []
    const proxy = createServer(near => {
      const far = connect(Number(place.server.split(':')[1]), '127.0.0.1')
      sockets.push(...[near, far].map(socket => socket.on('error', () => undefined)))
      near.pipe(far).pipe(near)
    }).listen(0, '127.0.0.1')
    place.atEnd(async () => [proxy.close(), sockets.map(socket => socket.destroy())])
    await once(proxy, 'listening')
    const holder = script(`lock /b --session-timeout 4000 -s 127.0.0.1:${(proxy.address() as AddressInfo).port}`)
    await holder.line(HOLDS)
    proxy.close()
    for (const socket of sockets) socket.unpipe()
    expect((await holder.ended).code).to.equal(79)
  })

  it('holds the lock while the program handles a signal, and passes on its exit code', async () => {
    const text = `trap 'echo term' TERM; trap 'exit 42' USR2; (trap '' TERM; echo holds; exec sleep 90) & wait; wait`
    const holder = script('lock /c --grace 0', text)
    await holder.line(/^holds/)
    holder.signal('SIGTERM')
    await holder.line(/^term/)
    expect((await place.run('lock /c --wait 0 -- true')).code).to.equal(75)
    holder.signal('SIGUSR2')
    expect((await holder.ended).code).to.equal(42)
    expect((await place.run('lock /c --wait 0 -- true')).code).to.equal(0)
  })

  it('kills the program when it is killed itself', async () => {
    const holder = script('lock /d', `trap 'echo passed on' WINCH; ${WAIT}`)
    await holder.line(HOLDS)
    holder.signal('SIGWINCH')
    await holder.line(/passed on/)
    holder.signal('SIGKILL')
    expect((await holder.ended).signal).to.equal('SIGKILL')
  })

  describe('stops the processes that a script has started', () => {
    before(function () {
      if (process.platform === 'linux') return
      console.log('      skipped: only Linux shows the processes of a session')
      this.skip()
    })
    /**
     * `timeout` leads a process group of its own. The second child ignores SIGTERM. The trap is set before a child can
     * announce itself, and the script blocks in `wait`, since `read` misses a signal that comes just before it.
     */
    const CHILDREN = `trap 'echo passed on' WINCH; exec 3<&0
      timeout 90 sh -c 'echo "holds $VIVARIUM_LEASE 0"; exec sleep 90' &
      (trap '' TERM; echo ignores; exec sleep 90) &
      { read line <&3; exit 0; } & until wait $!; [ $? != 156 ]; do :; done`
    const endings: Record<string, [code: number | null, end: (holder: RunningProgram, path: string) => unknown]> = {
      'the script ends': [7, holder => holder.type('')],
      'the lease is lost': [79, (_, path) => place.run(`delete ${path}`)],
      'a signal ends the script': [140, holder => holder.signal('SIGUSR2')],
      'vivarium is killed': [null, holder => holder.signal('SIGKILL')],
    }
    for (const [number, [name, [code, end]]] of Object.entries(endings).entries())
      for (const flags of [[], ['--foreground']])
        it(`when ${name} ${flags}`, async () => {
          const line = `lock /h${number}${flags.length} --grace 50`
          const holder = script([line, ...flags].join(' '), `${CHILDREN}; exit 7`)
          const [[, path]] = await Promise.all([holder.line(HOLDS), holder.line(/^ignores/)])
          holder.signal('SIGWINCH')
          // The signal is passed on only after the guard has learnt of the program.
          await holder.line(/^passed on/)
          await end(holder, path!)
          expect((await holder.ended).code).to.equal(code)
        })
  })

  it('holds the lock until the processes of an ended script have ended', async () => {
    const child = `(trap 'echo term; read line <&3; exit' TERM; echo holds; sleep 90 & wait)`
    const holder = script('lock /i --grace 60000', `exec 3<&0; ${child} & read line`)
    await holder.line(/^holds/)
    holder.type('')
    await holder.line(/^term/)
    expect((await place.run('lock /i --wait 0 -- true')).code).to.equal(75)
    holder.type('')
    expect((await holder.ended).code).to.equal(0)
    expect(holder.lines.join()).to.include('has left processes running')
  })

  it('leaves the wait queue on a signal, without running the program', async () => {
    await script('lock /e').line(HOLDS)
    const watch = place.start('watch /e --children')
    await watch.line(/^watching/)
    const waiter = script('elect /e')
    await watch.line(/^created/)
    waiter.signal('SIGINT')
    expect([(await waiter.ended).code, ...waiter.lines]).to.deep.equal([130])
    await watch.line(/^deleted/)
  })

  it('runs for election again after a loss, with a higher fence, unless it has --once', async () => {
    const candidate = script('elect /f --grace 0')
    const [, path, fence] = await candidate.line(HOLDS)
    await place.run(`delete ${path}`)
    expect(Number((await candidate.line(HOLDS, 1))[2])).to.be.above(Number(fence))
    const single = script('elect /g --once --grace 0')
    await place.run(`delete ${(await single.line(HOLDS))[1]}`)
    expect((await single.ended).code).to.equal(79)
  })
})
