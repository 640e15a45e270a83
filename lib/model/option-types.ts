/** Derives the types and the values of options from the tables that have their bounds and defaults. */

/** An optional number for each entry of a table of options. */
export type NumberOptions<Table> = { readonly [Name in keyof Table]?: number | undefined }

/** An optional boolean for each entry of a table of options. */
export type SwitchOptions<Table> = { readonly [Name in keyof Table]?: boolean | undefined }

/** Options with their defaults filled in. `Required` would keep the `undefined` of each. */
export type WithDefaults<Options> = { [Name in keyof Options]-?: Exclude<Options[Name], undefined> }

/** The given numbers, and the defaults of the others. */
export function chosen<Table extends Readonly<Record<string, { readonly byDefault: number }>>>(
  table: Table,
  given: NumberOptions<Table>,
): { readonly [Name in keyof Table]: number } {
  const values = Object.entries(table).map(([name, { byDefault }]) => [name, given[name] ?? byDefault] as const)
  return Object.fromEntries(values) as { [Name in keyof Table]: number }
}
