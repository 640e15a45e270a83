/** A program that starts a server, as a benchmark does, and then waits to be interrupted. Run by processes.test.ts. */
import { spawn } from 'node:child_process'
import { endAllAtExit, OWN_GROUP, owned, temporaryFolder } from '../../../benchmarks/processes.ts'

endAllAtExit()
const folder = await temporaryFolder()
// The server has a child, as a shell script has. Both hold open the pipe that the test reads.
owned(spawn('sh', ['-c', 'sleep 30 & wait'], { ...OWN_GROUP, stdio: ['ignore', 'ignore', 'ignore', 3] }))
process.stdout.write(folder)
setInterval(() => {}, 1000)
