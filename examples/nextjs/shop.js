import { settings, start } from 'vivarium'
import { RateLimiter } from 'vivarium/recipes'

let opened

// Opens at the first request, because `next build` also loads this module.
export function shop() {
  opened ??= open()
  return opened
}

async function open() {
  const zk = await start() // the same client as in jobs.js, also after a hot reload
  const flags = await settings(zk, '/config/shop', { defaults: { newCheckout: false } })
  const searches = new RateLimiter(zk, '/limits/search', { limit: 20, windowMs: 3_600_000 })
  return { zk, flags, searches }
}
