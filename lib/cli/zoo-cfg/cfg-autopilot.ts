/** Reads the `vivarium.autopilot…` keys as the option `autopilot`. Peer.open checks the bounds. */
import { type AutopilotOptions, autopilotNumbers } from '../../host/options/autopilot-options.js'
import type { PeerOptions } from '../../host/options/peer-options.js'
import { type CfgValues, given } from './cfg-values.js'

export function readAutopilot(values: CfgValues): Pick<PeerOptions, 'autopilot'> {
  const autopilot = given<AutopilotOptions>({
    ...values.declared(autopilotNumbers),
    voters: values.number('vivarium.autopilot.voters') as AutopilotOptions['voters'],
    leaveOnClose: values.strictFlag('vivarium.autopilot.leaveOnClose'),
  })
  if (values.strictFlag('vivarium.autopilot')) return { autopilot }
  for (const name of Object.keys(autopilot))
    values.warnings.push(`vivarium.autopilot.${name} has no effect without vivarium.autopilot=true`)
  return {}
}
