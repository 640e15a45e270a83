/** Finds the decorated methods among the providers and controllers of an application, and refuses their misuse. */
import type { DiscoveryService } from '@nestjs/core'
import { isObject, throwIfAny } from '../../platform/option-checks.ts'
import { type Declaration, declarationsOf } from './decorators.ts'

/** A decorated method of one provider or controller. */
export interface FoundJob {
  /** Such as `Reports.send`. */
  readonly name: string
  readonly declaration: Declaration
  readonly instance: object
  readonly call: (argument: unknown) => unknown
}

/** Throws one BAD_ARGUMENTS for all jobs without a single instance, and all paths that two jobs have. */
export function findJobs(discovery: DiscoveryService): FoundJob[] {
  const jobs: FoundJob[] = []
  const errors: string[] = []
  const placeByPath = new Map<string, string>()
  // An alias or a factory may provide the same instance again.
  const seen = new Set<object>()
  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    const { instance, host } = wrapper
    if (!isObject(instance) || seen.has(instance)) continue
    seen.add(instance)
    for (const [method, declarations] of declarationsOf(instance)) {
      const name = `${instance.constructor.name}.${String(method)}`
      const place = `${name} in ${host?.name}`
      // Such a wrapper holds an object with the class's prototype, whose constructor has not run.
      if (wrapper.isTransient || !wrapper.isDependencyTreeStatic())
        errors.push(
          `${place} cannot be a job, because its class is transient or request-scoped, or injects a request-scoped ` +
            'provider. Move the method to a provider with the default scope',
        )
      for (const declaration of declarations) {
        const { path } = declaration
        const other = placeByPath.get(path)
        if (other !== undefined)
          errors.push(`${other} and ${place} both have the path ${path}. Give each job its own, and provide it once`)
        placeByPath.set(path, place)
        jobs.push({
          name,
          declaration,
          instance,
          call: argument => Reflect.get(instance, method).call(instance, argument),
        })
      }
    }
  }
  throwIfAny('VivariumModule', errors, 'BAD_ARGUMENTS')
  return jobs
}
