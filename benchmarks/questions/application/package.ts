/**
 * Question: how large is the installed package, alone and with its dependencies?
 * The size is that of `npm pack`, unpacked.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Figure, FreshQuestion } from '../../question.ts'
import { ROOT } from '../../root.ts'

export const installedPackage: FreshQuestion = {
  name: 'package',
  title: 'How large is the installed package?',
  async askFresh({ progress }) {
    progress('the installed package')
    const args = ['pack', '--dry-run', '--json', '--ignore-scripts', '--foreground-scripts=false']
    const output = execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: 2 ** 26 })
    const own = (JSON.parse(output) as [{ files: { size: number }[] }])[0].files.map(({ size }) => size)
    const all = [...own, ...[...dependenciesOf(ROOT)].flatMap(sizesIn)]
    return [...figures('package', 'the package', own), ...figures('package-all', 'with its dependencies', all)]
  },
}

function figures(id: string, what: string, sizes: readonly number[]): Figure[] {
  const common = { what, who: 'vivarium', better: 'lower' } as const
  return [
    { ...common, id: `${id}-files`, unit: 'files', rounds: [sizes.length] },
    { ...common, id: `${id}-bytes`, unit: 'MB', rounds: [sizes.reduce((sum, size) => sum + size, 0) / 1e6] },
  ]
}

/** The folders of all packages that npm installs with the one in `folder` on this system. */
function dependenciesOf(folder: string, found = new Set<string>()): Set<string> {
  const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    const home = homeOf(name, folder)
    if (home !== undefined && !found.has(home)) dependenciesOf(home, found.add(home))
  }
  return found
}

/** Undefined for an optional package of another system. */
function homeOf(name: string, from: string): string | undefined {
  const home = join(from, 'node_modules', name)
  if (existsSync(home)) return home
  return from === ROOT ? undefined : homeOf(name, dirname(from))
}

function sizesIn(folder: string): number[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    if (!entry.isDirectory()) return statSync(path).size
    return entry.name === 'node_modules' ? [] : sizesIn(path)
  })
}
