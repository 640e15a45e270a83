// Live configuration: the present values, then every change. `data$` is one znode, `subtree$` a whole subtree.
import { distinctUntilChanged, filter, map } from 'rxjs'
import { start } from 'vivarium'

const zk = await start()
await zk.create('/config/gateway', { timeoutMs: 1500, retries: 2 }, { parents: true })
await zk.create('/config/logging', { level: 'info' })

const retries = zk.data$('/config/gateway').pipe(
  filter(({ exists }) => exists),
  map(({ value }) => value.retries),
  distinctUntilChanged(),
)
retries.subscribe({ next: count => console.log(`retries: ${count}`), error: console.error })

zk.subtree$('/config').subscribe(({ znodes }) => {
  const entries = [...znodes].map(([path, { stat }]) => `${path} v${stat.version}`)
  console.log(entries.sort().slice(1).join(', ')) // without /config itself
})

// Reads, changes and writes; tries again if another client was faster.
await zk.update('/config/gateway', gateway => ({ ...gateway, retries: gateway.retries + 1 }))
await zk.set('/config/logging', { level: 'debug' })
await zk.delete('/config/logging')
await zk.sync()

await zk.close()
