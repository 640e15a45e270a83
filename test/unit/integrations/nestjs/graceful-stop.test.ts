import { expect } from 'chai'
import { Client } from '../../../../lib/index.ts'
import { FleetCron, QueueWorker, VivariumModule } from '../../../../lib/integrations/nestjs/index.ts'
import { VivariumTestingModule } from '../../../../lib/integrations/nestjs/testing/index.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { type Lease, Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { applications, jobClass } from '../../../support/peers/nest-application.ts'

describe('the stop of a Nest application', () => {
  const { boot, log } = applications()
  let ensemble: Ensemble
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
  })
  afterEach(() => ensemble.close())

  it('K30: gives an item and a run four fifths of jobStopTimeoutMs', async () => {
    let begun = 0
    const abortedAt: number[] = []
    const job = async ({ lease: { signal } }: { lease: Pick<Lease, 'signal'> }) => {
      begun++
      await aborted(signal)
      abortedAt.push(ensemble.clock.now())
    }
    const app = await boot({
      imports: [VivariumTestingModule.forRoot({ ensemble }), VivariumModule.forRoot({ jobStopTimeoutMs: 20_000 })],
      providers: [jobClass(QueueWorker('/q'), job), jobClass(FleetCron('/s', '* * * * * *'), job)],
    })
    await new Queue(app.get(Client), '/q').put(1)
    await ensemble.until(() => begun === 2)
    const began = ensemble.clock.now()
    await app.close()
    expect([abortedAt.map(at => Math.round(at - began)), log.lines]).to.deep.equal([[16_000, 16_000], []])
  })
})
