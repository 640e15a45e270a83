/** Three members on virtual time, each with a bus. */
import { type Client, type ClientOptions, json } from '../../../lib/index.ts'
import { Bus, type BusOptions } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'

export interface Instance {
  readonly zk: Client<unknown>
  readonly bus: Bus<unknown>
}

export class BusBench {
  ensemble!: Ensemble
  one!: Instance
  two!: Instance
  three!: Instance
  warnings: string[] = []

  /** Adds the hooks of mocha. */
  constructor(seed = 1) {
    beforeEach(async () => {
      this.warnings = []
      const quiet = () => undefined
      const logger = () => ({
        debug: quiet,
        info: quiet,
        error: quiet,
        warn: (text: string) => this.warnings.push(text),
      })
      this.ensemble = await openEnsemble(3, { seed, logger })
      this.one = await this.open(1)
      this.two = await this.open(2)
      this.three = await this.open(3)
    })
    afterEach(() => this.ensemble.close())
  }

  async open(member: number, options: BusOptions = {}, client: ClientOptions<unknown> = {}): Promise<Instance> {
    const zk = await this.ensemble.client<unknown>(member, { codec: json, onExpiry: 'renew', ...client })
    return { zk, bus: await Bus.open(zk, '/bus', options) }
  }

  /** Resolves at `start`, with a list that gets the later values, `gap`, `gap of N`, `complete` or the error's code. */
  async listen({ bus }: Instance, subject = 'news'): Promise<unknown[]> {
    const heard: unknown[] = []
    bus.messages$(subject).subscribe({
      next: record => {
        if (record.type === 'gap') heard.push(record.missed === undefined ? 'gap' : `gap of ${record.missed}`)
        else heard.push(record.type === 'message' ? record.value : 'start')
      },
      complete: () => heard.push('complete'),
      error: ({ code }) => heard.push(code),
    })
    await this.ensemble.until(() => heard.length > 0)
    if (heard.shift() !== 'start') throw new Error('the first record is not start')
    return heard
  }
}
