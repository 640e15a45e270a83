/** Nest applications for the tests. These have erasable syntax only, so they apply decorators as functions. */
import type { LoggerService, ModuleMetadata } from '@nestjs/common'
import { Test, type TestingModule } from '@nestjs/testing'
import type { JobDecorator } from '../../../lib/integrations/nestjs/index.ts'

/** Keeps what Nest's logger gets, as `level [context] message`. */
export class RecordedLog implements LoggerService {
  readonly lines: string[] = []
  readonly stacks: unknown[] = []
  readonly log = this.#writer('log')
  readonly warn = this.#writer('warn')
  readonly error = this.#writer('error')

  #writer(level: string) {
    return (message: unknown, ...rest: unknown[]): void => {
      if (level === 'log' && rest.at(-1) !== 'Vivarium') return
      this.lines.push(`${level} [${rest.at(-1)}] ${message}`)
      if (level === 'error') this.stacks.push(rest[0])
    }
  }
}

/** Returns `type`, with the decorators on its method `name`. */
export function decorate<Type extends { prototype: object }, Argument>(
  type: Type,
  name: string,
  ...decorators: JobDecorator<Argument>[]
): Type {
  const { prototype } = type
  for (const decorator of decorators) decorator(prototype, name, Object.getOwnPropertyDescriptor(prototype, name)!)
  return type
}

/** A new class `Jobs`, whose method `run` is decorated. */
export function jobClass<Argument>(decorator: JobDecorator<Argument>, run: (argument: Argument) => unknown = () => {}) {
  class Jobs {
    run(argument: Argument): unknown {
      return run(argument)
    }
  }
  return decorate(Jobs, 'run', decorator)
}

/** Call it in `describe`. The applications of a test are closed after it, and share the log. */
export function applications() {
  const booted: TestingModule[] = []
  const log = new RecordedLog()
  afterEach(async () => {
    for (const app of booted.splice(0)) await app.close()
    log.lines.length = 0
    log.stacks.length = 0
  })
  const boot = async (metadata: ModuleMetadata): Promise<TestingModule> => {
    const app = await Test.createTestingModule(metadata).setLogger(log).compile()
    booted.push(await app.init())
    return app
  }
  return { log, boot }
}
