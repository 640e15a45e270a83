/** Checks that several options share. Each returns a complaint or undefined. */
export function checkNumber({ min, max }: { min: number; max: number }, value: unknown): string | undefined {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return undefined
  return `must be a whole number from ${min} to ${max}`
}

/** The given numbers, and the defaults of the others. */
export function chosen<Declared extends Readonly<Record<string, { readonly byDefault: number }>>>(
  declared: Declared,
  given: { readonly [Name in keyof Declared]?: number | undefined },
): { readonly [Name in keyof Declared]: number } {
  const values = Object.entries(declared).map(([name, { byDefault }]) => [name, given[name] ?? byDefault] as const)
  return Object.fromEntries(values) as { [Name in keyof Declared]: number }
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function switchComplaint(value: unknown): string | undefined {
  return typeof value === 'boolean' ? undefined : 'must be true or false'
}

/** A check that a value has these methods. */
export function methods(...names: readonly string[]): (value: unknown) => string | undefined {
  return value => {
    const missing = names.filter(name => !isRecord(value) || typeof value[name] !== 'function')
    return missing.length === 0
      ? undefined
      : `must have the method${missing.length > 1 ? 's' : ''} ${missing.join(', ')}`
  }
}
