/** Question: what does the version of Node.js change? Both run in turns, whichever version runs the harness. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { vivariumProgram } from '../../ensembles/vivarium.js'
import { bareMiB, memoryMiB } from '../../machine.js'
import { NODES, nodeBinary } from '../../peers/installed.js'
import { removeFolder, temporaryFolder } from '../../processes.js'
import type { Figure, FreshQuestion } from '../../question.js'
import { measure } from './everyday.js'
import { measurements } from './measurements.js'
import { KINDS, REST_MS } from './resident.js'
import { Service } from './service.js'

type Name = keyof typeof NODES

const TABLE = 'node-versions'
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
      await pause(REST_MS)
      const figures = [...services].flatMap(([name, service]) => memoryAtRest(name, service))
      for (const each of measurements.filter(({ rows }) => ROWS.includes(rows[0]![0])))
        figures.push(...(await measure(TABLE, each, services, options)))
      return figures.map(figure => ({ ...figure, node: NODES[figure.who as Name] }))
    } finally {
      for (const service of services.values()) await service[Symbol.asyncDispose]()
      await removeFolder(folder)
    }
  },
}

/** As in `rss`: the largest instance, beyond an empty process of the same version. */
function memoryAtRest(who: Name, { pids }: Service): Figure[] {
  const [instances, bare] = [pids.map(memoryMiB), bareMiB(nodeBinary(who))]
  return KINDS.map(({ kind, suffix, name }) => {
    const mib = Math.max(...instances.map(memory => memory[kind])) - bare[kind]
    const what = `${name} of one instance, at rest`
    return { id: `${TABLE}-rest${suffix}`, table: TABLE, what, who, unit: 'MiB', better: 'lower', rounds: [mib] }
  })
}
