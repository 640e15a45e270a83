/** A Nest application on the client of `start()`, whose own stop also waits for the jobs. */
import { Test } from '@nestjs/testing'
import { expect } from 'chai'
import { Client } from '../../../../lib/index.ts'
import { START } from '../../../../lib/integrations/nestjs/core-module.ts'
import { OnLeader, VivariumModule } from '../../../../lib/integrations/nestjs/index.ts'
import { VivariumTestingModule } from '../../../../lib/integrations/nestjs/testing/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { jobClass, RecordedLog } from '../../../support/peers/nest-application.ts'
import { until } from '../../../support/until.ts'
import { startIn } from '../../start/virtual-start.ts'

describe('the stop of a Nest application', () => {
  it('waits no longer than jobStopTimeoutMs for a job that ignores its signal', async () => {
    await using ensemble = await openEnsemble(1)
    const log = new RecordedLog()
    const app = await Test.createTestingModule({
      imports: [VivariumTestingModule.forRoot({ ensemble }), VivariumModule.forRoot({ jobStopTimeoutMs: 0 })],
      providers: [jobClass(OnLeader('/jobs/import'), () => new Promise(() => {}))],
    })
      .overrideProvider(START)
      .useValue(() => startIn(ensemble))
      .setLogger(log)
      .compile()
    await app.init()
    await ensemble.advance(1000)

    // As at a signal, which reaches the client before it reaches Nest.
    const closing = app.get(Client).close()
    let isClosed = false
    void Promise.all([closing, app.close()]).then(() => {
      isClosed = true
    })
    // The module's own wait is on real time.
    await until('the module gives up', () => log.lines.some(line => line.includes('did not end within 0 ms')))
    await ensemble.advance(1000)
    expect(isClosed).to.equal(true)
  })
})
