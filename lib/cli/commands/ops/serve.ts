/** `vivarium serve`. */
import { Variables } from '../../../start/variables.ts'
import { command } from '../../command.ts'
import { listenForStop } from '../../stop-signal.ts'

export const serve = command({
  name: 'serve',
  summary: 'runs a peer from a ZooKeeper configuration file (zoo.cfg) until SIGTERM',
  details: 'With vivarium.join, VIVARIUM_RECOVER gives the consent to recover from a lost majority.',
  operands: [{ name: 'FILE', kind: 'file' }],
  flags: {},
  examples: ['vivarium serve /etc/zookeeper/conf/zoo.cfg'],
  exitCodes: { 0: 'ended by a signal', 1: 'the peer cannot start, or has failed' },
  exitCodeOf: () => 1,
  async run({ operands: [file], env }) {
    const recover = new Variables(env).text('VIVARIUM_RECOVER')
    // Standard output is the peer's log. A failed write to it must not stop the peer.
    const say = (line: string): void => console.log(line)
    const { signal } = listenForStop(say, 'peer')
    const { serve } = await import('./run-server.ts')
    await serve(file!, { say, recover, signal })
  },
})
