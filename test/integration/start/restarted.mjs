// A service for processes-restart.test.ts. It creates the znode that its argument names, and prints all of them.
import { start } from 'vivarium'

const zk = await start({ wait: true })
const isVoter = ({ role }) => role === 'participant'
await new Promise(resolve => zk.peer.members$.subscribe(all => all.filter(isVoter).length === 3 && resolve()))
await zk.set(`/written/${process.argv[2]}`, 1, { upsert: true, parents: true })
console.log(`written: ${(await zk.getChildren('/written')).toSorted()}`)
