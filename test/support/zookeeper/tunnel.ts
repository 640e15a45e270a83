import type { Client, ConnectOptions } from '../../../lib/index.ts'
import { openConnection } from '../../../lib/zookeeper/client/open-connection.ts'
import { systemDependencies } from '../../../lib/zookeeper/client/system-dependencies.ts'

/** Takes every connection of a client to one port, whichever port the client dials. */
export class Tunnel {
  readonly dialledPorts: number[] = []
  /** Ends the current connection. */
  cut = (): void => {}
  readonly #port: number

  constructor(port: number) {
    this.#port = port
  }

  connect(servers: string, options: ConnectOptions): Promise<Client> {
    return openConnection(servers, options, {
      dial: (endpoint, handlers) => {
        this.dialledPorts.push((endpoint as { port: number }).port)
        this.cut = () => handlers.closed('cut')
        return systemDependencies(undefined).dial({ ...endpoint, port: this.#port }, handlers)
      },
    })
  }
}
