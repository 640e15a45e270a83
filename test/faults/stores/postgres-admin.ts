/** The admin page while PostgreSQL is down. test/integration/admin/store-outage.test.ts has the other stores. */
import { expectClearOutcomes } from '../../support/peers/admin-outage.ts'
import { cleanUp, later } from '../../support/peers/admin-site.ts'
import { PostgresServer } from './postgres-server.ts'

const outages: Record<string, (server: PostgresServer, isDown: boolean) => unknown> = {
  'has crashed': (server, isDown) => (isDown ? server.crash() : server.resume()),
  hangs: (server, isDown) => server.signal(isDown ? 'SIGSTOP' : 'SIGCONT'),
}

describe('the admin page with a store in PostgreSQL', () => {
  afterEach(cleanUp)

  for (const [outage, set] of Object.entries(outages))
    it(`makes each change, says that it is not stored, and takes it back, while the server ${outage}`, async () => {
      const server = new PostgresServer()
      later(() => server.stop())
      await server.start()
      let wasDown = false
      const setDown = async (isDown: boolean): Promise<void> => {
        if (isDown !== wasDown) await set(server, isDown)
        wasDown = isDown
      }
      await expectClearOutcomes({ store: server.url(), setDown })
    })
})
