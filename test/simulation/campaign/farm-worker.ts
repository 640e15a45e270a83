/** One process of farm.ts: receives a job and sends its result. It ends with its channel. */
import { type Job, runJob } from './job.ts'

process.on('message', (job: Job) => {
  const before = process.cpuUsage()
  void runJob(job).then(result => {
    const { user, system } = process.cpuUsage(before)
    process.send!({ ...result, cpuMs: (user + system) / 1000 })
  })
})
