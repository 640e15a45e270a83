/** Derives the types of options from the tables that have their bounds and defaults. */

/** An optional number for each entry of a table of options. */
export type NumberOptions<Table> = { readonly [Name in keyof Table]?: number | undefined }

/** An optional boolean for each entry of a table of options. */
export type SwitchOptions<Table> = { readonly [Name in keyof Table]?: boolean | undefined }

/** Options with their defaults filled in. `Required` would keep the `undefined` of each. */
export type WithDefaults<Options> = { [Name in keyof Options]-?: Exclude<Options[Name], undefined> }
