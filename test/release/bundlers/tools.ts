/** Installs the tools below node_modules/.cache, or finds them there. They take 430 MB, so they are no dependencies. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../support/built.ts'
import { npmInstall } from './project.ts'

const VERSIONS = {
  '@vercel/ncc': '0.45.0',
  '@vercel/nft': '1.11.23',
  '@yarnpkg/cli-dist': '4.19.0',
  next: '16.5.3',
  pnpm: '12.31.0',
  react: '19.3.1',
  'react-dom': '19.3.1',
  webpack: '5.114.4',
}

export const cache = join(root, 'node_modules', '.cache', 'bundlers')
export const tools = join(cache, 'node_modules')

export async function installTools(): Promise<void> {
  const [stamp, wanted] = [join(cache, 'installed.json'), JSON.stringify(VERSIONS)]
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return
  await npmInstall(cache, VERSIONS)
  writeFileSync(stamp, wanted)
}
