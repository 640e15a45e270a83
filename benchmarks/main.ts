/** The command line of the benchmarks, which benchmarks/README.md explains. */
import { BadArguments, type BenchArguments, parseArguments } from './arguments.ts'
import { compare } from './comparison.ts'
import { ifInstalled, ZOOKEEPER } from './peers/installed.ts'
import { endAllAtExit } from './processes.ts'
import { questions } from './questions/all.ts'

endAllAtExit()
const given = argumentsOrExit()
const asked = questions.filter(({ name, byDefault }) =>
  given.names.length === 0 ? given.full || byDefault : given.names.includes(name),
)
await compare(asked, {
  ...given,
  ms: given.seconds * 1000,
  settleMs: given.settle * 1000,
  zookeeper: given.zookeeper ?? ifInstalled(ZOOKEEPER),
})

function argumentsOrExit(): BenchArguments {
  try {
    return parseArguments(
      process.argv.slice(2),
      questions.map(({ name }) => name),
    )
  } catch (error) {
    if (!(error instanceof BadArguments)) throw error
    console.error(error.message)
    process.exit(2)
  }
}
