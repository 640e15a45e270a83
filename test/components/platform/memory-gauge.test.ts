import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { hardLimitIn, ownBytesIn, SystemMemoryGauge } from '../../../lib/platform/memory-gauge.ts'
import { testFolder } from '../../support/temporary-folders.ts'

function limitWith(groups: string, files: Record<string, number>): number | undefined {
  const root = testFolder()
  const limits = Object.entries(files).map(([name, bytes]) => [`sys/fs/cgroup/memory/${name}`, `${bytes}\n`] as const)
  for (const [path, text] of [['proc/self/cgroup', groups] as const, ...limits]) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  return hardLimitIn(root)
}

describe("the limit of a container's memory", () => {
  const V1 = '5:cpu:/other\n4:memory:/shop\n0::/\n'

  it('D13: is not the reservation of cgroup v1', () => {
    const atTop = { 'memory.soft_limit_in_bytes': 128, 'memory.limit_in_bytes': 1024 }
    expect(limitWith(V1, atTop)).to.equal(1024)
    expect(limitWith(V1, { ...atTop, 'shop/memory.limit_in_bytes': 512 })).to.equal(512)
  })

  it('is left to Node.js on other systems', () => {
    expect([limitWith('0::/shop\n', {}), limitWith(V1, {}), hardLimitIn(testFolder())]).to.eql(Array(3).fill(undefined))
  })
})

describe('the memory of a process', () => {
  const isLinux = process.platform === 'linux'

  function bytesWith(status: string): number | undefined {
    const root = testFolder()
    mkdirSync(join(root, 'proc/self'), { recursive: true })
    writeFileSync(join(root, 'proc/self/status'), status)
    return ownBytesIn(root)
  }

  it('D13: includes no file that Linux can drop', () => {
    const status = 'VmRSS:\t 700 kB\nRssAnon:\t 100 kB\nRssFile:\t 400 kB\nRssShmem:\t 200 kB\n'
    expect(bytesWith(status)).to.equal(isLinux ? 300 * 1024 : undefined)
    // The program of Node.js is such a file.
    const mappedBytes = process.memoryUsage.rss() - new SystemMemoryGauge().resident()!.used
    expect(mappedBytes > 5 * 2 ** 20).to.equal(isLinux)
  })

  it('is left to Node.js where the system has no such figures', () => {
    expect([bytesWith('VmRSS:\t 700 kB\n'), ownBytesIn(testFolder())]).to.eql([undefined, undefined])
  })
})
