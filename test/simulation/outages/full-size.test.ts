/** Each outage in every setting: 50 trials, and 30 minutes of noise. */
import { badLinks } from './bad-links.ts'
import { costs } from './costs.ts'
import { lasting } from './lasting.ts'
import { noise } from './noise.ts'
import { silentConnection } from './silent-connection.ts'
import { silentLeader } from './silent-leader.ts'
import { full } from './size.ts'

describe('outages with default options, at full size', function () {
  this.timeout(600_000)
  for (const scenarios of [silentLeader, badLinks, silentConnection, noise, lasting, costs]) scenarios(full)
})
