// A small job service. It makes one cover for each album that has changed, and refreshes all covers on a schedule.
// Any number of instances share the work, and two settings steer them while they run. Usage: node job-service.js
import { firstValueFrom, Subject } from 'rxjs'
import { settings, start } from 'vivarium'
import { Queue, Schedule } from 'vivarium/recipes'
import * as z from 'zod'

interface Cover {
  readonly album: string
  readonly photo: string
}

const zk = await start({ env: {} }) // in memory; a real service calls start()
const { signal } = zk // aborts at close(), which lets the running jobs finish

// By this schema, `vivarium settings set` refuses a wrong value before it reaches any instance.
const schema = z.object({
  concurrency: z.number().int().min(0).max(1000),
  refresh: z.string().refine(Schedule.isExpression).optional(),
})
const jobs = await settings(zk, '/config/jobs', { defaults: { concurrency: 2 }, schema })

const covers = new Queue<Cover>(zk, '/queues/covers')
const latestPhotos = new Map<string, string>() // stands for a database

/** The key gives an album one item, and the delay waits for the end of an upload of many photos. */
async function addPhoto(album: string, photo: string): Promise<void> {
  latestPhotos.set(album, photo)
  await covers.put({ album, photo }, { key: album, delay: 1000 })
}

const made = new Subject<string>()
const working = covers.work(({ value }) => made.next(`the cover of ${value?.album} shows ${value?.photo}`), {
  concurrency: jobs.select(({ concurrency }) => concurrency),
  signal,
})

// Without an expression, the job is off.
const refresh = await Schedule.open(
  zk,
  '/schedules/refresh',
  jobs.select(({ refresh }) => refresh),
)
const refreshing = refresh.run(
  () => Promise.all([...latestPhotos].map(([album, photo]) => covers.put({ album, photo }, { key: album }))),
  { signal },
)

// The rest plays a user and an operator.
await covers.pause()
for (const photo of ['beach.jpg', 'harbour.jpg', 'sunset.jpg']) await addPhoto('holiday', photo)
console.log('three photos,', await covers.size(), 'item')
const first = firstValueFrom(made)
await covers.resume()
console.log(await first)

const refreshed = firstValueFrom(made)
await zk.create('/config/jobs', { concurrency: 1, refresh: '* * * * * *' }, { parents: true })
console.log('refreshed:', await refreshed)

await Promise.all([zk.close(), working, refreshing])
