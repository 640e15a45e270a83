/** Measures one fleet, and prints its costs as JSON. The arguments are `tcp` or `virtual`, and its size. */
import { endAllAtExit } from '../../processes.js'
import { type FleetOptions, measureFleet } from './rollouts.js'
import { TcpFleet } from './tcp-fleet.js'
import { VirtualFleet } from './virtual-fleet.js'

const WARM_UP_SIZE = 10

const [network, size] = process.argv.slice(2)
const open = async (options: FleetOptions) => (network === 'tcp' ? TcpFleet.open(options) : new VirtualFleet(options))

endAllAtExit()
// Loading and compiling the code would otherwise make the small fleet look expensive, and the ratio good.
await measureFleet(WARM_UP_SIZE, open)
console.log(JSON.stringify(await measureFleet(Number(size), open)))
