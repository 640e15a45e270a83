import { start } from 'vivarium'
import { Schedule } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
const everySecond = await Schedule.open(zk, '/schedules/tick', '* * * * * *', { attempts: 1 })
const tick = ({ due }) => console.log(`tick ${due.toISOString()}`)

// Not awaited: the server begins to answer when this module has loaded.
everySecond.run(tick, { signal: zk.signal }).catch(console.error)
