/** Measures one fleet, and prints its costs as JSON. The arguments are `tcp` or `virtual`, and its size. */
import { endAllAtExit } from '../../processes.ts'
import { type FleetOptions, measureFleet } from './rollouts.ts'
import { TcpFleet } from './tcp-fleet.ts'
import { VirtualFleet } from './virtual-fleet.ts'

const WARM_UP_SIZE = 10

const [network, size] = process.argv.slice(2)
const open = async (options: FleetOptions) => (network === 'tcp' ? TcpFleet.open(options) : new VirtualFleet(options))

endAllAtExit()
// Loading and compiling the code would otherwise make the small fleet look expensive, and the ratio good.
await measureFleet(WARM_UP_SIZE, open)
console.log(JSON.stringify(await measureFleet(Number(size), open)))
