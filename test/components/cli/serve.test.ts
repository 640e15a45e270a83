import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { serve } from '../../../lib/cli/commands/ops/run-server.ts'
import { Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('serve', function () {
  this.timeout(90_000)

  it('joins from a configuration file, and a signal ends its wait', async () => {
    const [folder, [port, own]] = [testFolder(), await freePorts(2)]
    const file = join(folder, 'zoo.cfg')
    const keys = [`address=tcp://127.0.0.1:${own}`, `join=tcp://127.0.0.1:${port},tcp://127.0.0.1:${own}`, 'zone=b']
    writeFileSync(file, [`dataDir=${join(folder, '2')}`, ...keys.map(key => `vivarium.${key}`)].join('\n'))
    const [waiting, serving] = [new AbortController(), new AbortController()]
    const logger = loggerWith({ info: (_, { why } = {}) => String(why).includes('no answer') && waiting.abort() })
    await serve(file, { say: line => expect.fail(line), logger, signal: waiting.signal })
    const transport = tcp({ port: port! })
    await using first = await Peer.open({ dataDir: join(folder, '1'), transport, bootstrap: 'single' })
    await serve(file, { say: () => serving.abort(), logger: loggerWith(), signal: serving.signal })
    expect(first.memberList.members[2]).to.include({ zone: 'b', address: `tcp://127.0.0.1:${own}` })
  })
})
