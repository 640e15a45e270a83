// One process at a time polls, as often as the settings say. A database refuses the late writes of a former leader.
import { exhaustMap, fromEvent, interval, retry, switchMap, take, takeUntil } from 'rxjs'
import { settings, start } from 'vivarium'
import { lead$ } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true })
const config = await settings(zk, '/config/poll', { defaults: { everyMs: 3_600_000 } })

// In SQL: UPDATE polls SET count = count + 1, fence = $1 WHERE fence <= $1
const row = { count: 0, fence: 0 }
async function poll(fence = 0) {
  if (fence < row.fence) return 'refused'
  row.fence = fence
  return `poll ${++row.count} is saved`
}

const polls$ = lead$(
  zk,
  '/jobs/poll',
  lease =>
    config.value$.pipe(
      switchMap(({ everyMs }) => interval(everyMs)),
      takeUntil(fromEvent(lease.signal, 'abort')), // a graceful stop then waits for the poll in flight
      exhaustMap(() => poll(lease.fence)),
    ),
  { signal: zk.signal },
).pipe(retry({ delay: 1000 })) // after an error, this process takes part in the election again
// Without take, it goes on until the service shuts down.
const polling = polls$.pipe(take(2)).forEach(console.log)

await zk.set('/config/poll', { everyMs: 50 }, { upsert: true, parents: true }) // or any other instance does
await polling
await zk.close()
