/** Question: what does the version of Node.js change? Both run in turns, whichever version runs the harness. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { vivariumProgram } from '../../ensembles/vivarium.js'
import { NODES, nodeBinary } from '../../peers/installed.js'
import { removeFolder, temporaryFolder } from '../../processes.js'
import type { Figure, FreshQuestion } from '../../question.js'
import { measure } from './everyday.js'
import { measurements } from './measurements.js'
import { Service } from './service.js'

type Name = keyof typeof NODES

const NAMES = Object.keys(NODES) as Name[]
const ROWS = ['lock-rate-cold', 'lock-rate', 'lock-new', 'setting', 'queue-rate']

const isInstalled = () => NAMES.every(name => existsSync(nodeBinary(name)))

export const nodeVersions: FreshQuestion = {
  name: 'node-versions',
  title: 'How fast are locks, settings and queues on Node.js 24, beside Node.js 20?',
  absent: () => (isInstalled() ? [] : ['the versions of Node.js are left out: .ci/install bench-peers']),
  async askFresh(options) {
    if (!isInstalled()) return []
    options.lineUp?.programs.add(vivariumProgram())
    const folder = await temporaryFolder()
    const services = new Map<Name, Service>()
    try {
      for (const name of NAMES)
        services.set(name, await Service.start('in-memory', [join(folder, name)], { node: nodeBinary(name) }))
      const figures: Figure[] = []
      for (const each of measurements.filter(({ rows }) => ROWS.includes(rows[0]![0])))
        figures.push(...(await measure('node-versions', each, services, options)))
      return figures.map(figure => ({ ...figure, node: NODES[figure.who as Name] }))
    } finally {
      for (const service of services.values()) await service[Symbol.asyncDispose]()
      await removeFolder(folder)
    }
  },
}
