// Preloaded where a process cannot get a resolv.conf of its own: every resolver asks the name server of the test.
const { promises } = require('node:dns')

promises.Resolver = class extends promises.Resolver {
  constructor(options) {
    super(options)
    this.setServers([process.env.NAME_SERVER])
  }
}
require('node:module').syncBuiltinESMExports()
