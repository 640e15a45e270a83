import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { InvariantViolation, invariant } from '../../../lib/model/invariant.ts'
import { GRACE_PERIOD_MS } from '../../../lib/model/timing.ts'

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')

/** Runs timing.ts with another value for one constant. */
function loadWith(name: string, ms: number): void {
  const source = read('lib/model/timing.ts').replace(/^import .*|^export |: number/gm, '')
  runInNewContext(source.replace(new RegExp(`const ${name} = .*`), `const ${name} = ${ms}`), { invariant })
}

describe('the times that depend on each other', () => {
  it('do not load unless each is below its limit', () => {
    loadWith('CONNECT_MS', 3001)
    expect(() => loadWith('CONNECT_MS', 3000)).to.throw(InvariantViolation, '3000 ms must be shorter than 3000 ms')
  })

  it('do not load unless each is above its limit', () => {
    loadWith('REDIAL_MS_MAX', 1499)
    expect(() => loadWith('REDIAL_MS_MAX', 1500)).to.throw(InvariantViolation, '1500 ms must be longer than 1500 ms')
  })

  it('assume a grace period that each shipped deployment grants', () => {
    const numberIn = (file: string, pattern: RegExp) =>
      Number(pattern.exec(read(`examples/deploy/${file}`))![1]!.replaceAll('_', ''))
    const podMs = (file: string) =>
      1000 * (numberIn(file, /GracePeriodSeconds: (\d+)/) - numberIn(file, /sleep: { seconds: (\d+)/))
    expect(podMs('statefulset.yaml')).to.be.at.least(GRACE_PERIOD_MS)
    expect(podMs('deployment.yaml')).to.be.at.least(GRACE_PERIOD_MS)
    expect(podMs('kubernetes.yaml')).to.be.at.least(GRACE_PERIOD_MS)
    expect(podMs('../microservices/kubernetes.yaml')).to.be.at.least(GRACE_PERIOD_MS)
    expect(1000 * numberIn('compose.yaml', /stop_grace_period: (\d+)s/)).to.be.at.least(GRACE_PERIOD_MS)
    expect(numberIn('pm2.config.cjs', /kill_timeout: ([\d_]+)/)).to.be.at.least(GRACE_PERIOD_MS)
    expect(1000 * numberIn('shop.service', /TimeoutStopSec=(\d+)/)).to.be.at.least(GRACE_PERIOD_MS)
    expect(numberIn('ecosystem.config.cjs', /kill_timeout: ([\d_]+)/)).to.be.at.least(GRACE_PERIOD_MS)
  })
})
