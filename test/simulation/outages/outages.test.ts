/** A few trials of each outage. full-size.test.ts has them all. */
import { badLinks } from './bad-links.js'
import { costs } from './costs.js'
import { lasting } from './lasting.js'
import { noise } from './noise.js'
import { silentConnection } from './silent-connection.js'
import { silentLeader } from './silent-leader.js'
import { quick } from './size.js'

describe('outages with default options', function () {
  this.timeout(120_000)
  for (const scenarios of [silentLeader, badLinks, silentConnection, noise, lasting, costs]) scenarios(quick)
})
