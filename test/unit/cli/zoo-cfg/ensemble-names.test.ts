import { expect } from 'chai'
import { readZooCfg } from '../../../../lib/cli/zoo-cfg/zoo-cfg.ts'

describe('the scheme ensemble', () => {
  it('is read from zoo.cfg', () => {
    const provider = 'authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider'
    for (const [lines, ensembleNames] of [
      [`${provider}\nensembleAuthName=old, shop`, ['old', 'shop']],
      ['zookeeper.ensembleAuthName=shop', ['shop']],
      [provider, []],
    ] as const) {
      const { options, warnings } = readZooCfg(`dataDir=:memory:\nclientPort=0\n${lines}`, () => '1', expect.fail)
      expect(options.clientPort).to.deep.include({ ensembleNames })
      expect(warnings).to.deep.equal([])
    }
  })
})
