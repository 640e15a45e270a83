import { type Client, type ClientOptions, json } from '../../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

/** Gives each test of a suite its own peer, a client with json, and the warnings of its log. */
export function onePeer(options: ClientOptions<unknown> = {}) {
  const world = {
    ...({} as { ensemble: Ensemble; zk: Client<unknown>; warnings: string[] }),
    stored: async (path: string): Promise<unknown> => (await world.zk.get(path)).value,
  }
  beforeEach(async () => {
    const ignore = () => undefined
    const logger = { debug: ignore, info: ignore, error: ignore, warn: (text: string) => world.warnings.push(text) }
    world.warnings = []
    world.ensemble = await openEnsemble(1, { logger: () => logger, diskMs: 5 })
    world.zk = await world.ensemble.client(1, { codec: json, ...options })
    world.warnings = []
  })
  afterEach(() => world.ensemble.close())
  return world
}
