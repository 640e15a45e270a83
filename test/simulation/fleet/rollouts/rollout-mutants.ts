/** Mutants of the rules that rollouts rely on, each with the row that it breaks and a seed that kills it. */
import type { FleetMutant } from '../fleet-mutants.js'

export const rolloutMutants: readonly FleetMutant[] = []
