/** A few trials of each outage. full-size.test.ts has them all. */
import { badLinks } from './bad-links.ts'
import { costs } from './costs.ts'
import { lasting } from './lasting.ts'
import { noise } from './noise.ts'
import { silentConnection } from './silent-connection.ts'
import { silentLeader } from './silent-leader.ts'
import { quick } from './size.ts'

describe('outages with default options', function () {
  this.timeout(120_000)
  for (const scenarios of [silentLeader, badLinks, silentConnection, noise, lasting, costs]) scenarios(quick)
})
