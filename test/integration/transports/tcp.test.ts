import { once } from 'node:events'
import { connect } from 'node:net'
import { transportChecks } from '../../../lib/testing/compliance/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { runChecks } from '../../support/run-checks.ts'

const portOf = (address: string) => Number(address.slice(address.lastIndexOf(':') + 1))

runChecks(
  'tcp as a transport',
  transportChecks({
    create: () => tcp({ port: 0 }),
    createAt: address => tcp({ port: portOf(address) }),
    unusedAddress: () => 'tcp://127.0.0.1:1',
    connectRaw: async address => {
      const socket = connect({ host: '127.0.0.1', port: portOf(address), noDelay: true })
      await once(socket, 'connect')
      return socket
    },
  }),
)
