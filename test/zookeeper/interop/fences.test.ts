/** The manual's functions for Java and Python give the fences that vivarium gives. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { EPOCHS_END, epochAt, fenceOf, HIGH_EPOCH_MIN } from '../../../lib/model/fence.ts'
import { MAX_COUNTER, zxid, zxidToBigint } from '../../../lib/model/zxid.ts'
import { textOf } from '../../docs/page-list.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { SHORT_LIVED_JVM } from './java.ts'
import { PYTHON } from './services.ts'

describe('K1: the fence that the manual computes from a czxid', function () {
  this.timeout(60_000)
  const folder = testFolder()
  const zxids = [1, HIGH_EPOCH_MIN - 1, HIGH_EPOCH_MIN, epochAt(Date.UTC(2030, 0)), EPOCHS_END - 2 ** 15].flatMap(
    epoch => [1, 2 ** 18, MAX_COUNTER].map(counter => zxid(epoch, counter)),
  )
  const section = textOf('docs/guide/other-libraries.md').split('### Fences in Java and Python')[1]!
  const codeIn = (language: string) => section.split(`\`\`\`${language}\n`)[1]!.split('```')[0]

  function check(context: Mocha.Context, program: string, args: readonly string[]): void {
    try {
      const output = execFileSync(program, [...args, ...zxids.map(each => `${zxidToBigint(each)}`)])
      expect(`${output}`.trim().split('\n')).to.deep.equal(zxids.map(each => `${fenceOf(each)}`))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      console.log(`      skipped: no ${program}`)
      context.skip()
    }
  }

  it('is ours in Python', function () {
    check(this, PYTHON, ['-c', `${codeIn('python')}\nimport sys\nfor each in sys.argv[1:]: print(fence_of(int(each)))`])
  })

  it('is ours in Java', function () {
    const file = join(folder, 'Fences.java')
    const print = 'for (String each : args) System.out.println(fenceOf(Long.parseLong(each)));'
    writeFileSync(file, `class Fences { ${codeIn('java')} public static void main(String[] args) { ${print} } }`)
    check(this, 'java', [...SHORT_LIVED_JVM, file])
  })
})
