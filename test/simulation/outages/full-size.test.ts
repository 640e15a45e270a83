/** Each outage in every setting: 50 trials, and 30 minutes of noise. */
import { badLinks } from './bad-links.js'
import { costs } from './costs.js'
import { lasting } from './lasting.js'
import { noise } from './noise.js'
import { silentConnection } from './silent-connection.js'
import { silentLeader } from './silent-leader.js'
import { full } from './size.js'

describe('outages with default options, at full size', function () {
  this.timeout(600_000)
  for (const scenarios of [silentLeader, badLinks, silentConnection, noise, lasting, costs]) scenarios(full)
})
