/** The compiler is the test: the value of settings is read-only, and what compiled with 0.2 still does. */
import type { Observable } from 'rxjs'
import type { Settings } from 'vivarium'

class Secret {
  readonly #text = ''
  get length(): number {
    return this.#text.length
  }
}
type Json = string | number | boolean | null | Json[] | { [name: string]: Json }
interface Config {
  retries: number
  tls?: { port: number; names: string[] }
  upstreams: { host: string; weights: [number, number] }[]
  limits: Record<string, { perSecond: number }>
  mode: { kind: 'a'; a: number } | { kind: 'b' }
  since: Date
  extra: Json
  anything: unknown
}

export function changes({ value }: Settings<Config>, name: string): void {
  // @ts-expect-error: frozen
  value.retries = 1
  // @ts-expect-error: frozen
  value.tls!.port = 1
  // @ts-expect-error: frozen
  value.tls!.names.push('a')
  // @ts-expect-error: frozen
  value.tls!.names[0] = 'a'
  // @ts-expect-error: frozen
  value.upstreams.sort()
  // @ts-expect-error: frozen
  value.upstreams[0]!.host = 'a'
  // @ts-expect-error: frozen
  delete value.limits[name]
}

export function uses(settings: Settings<Config>): unknown[] {
  const config: Config = settings.value
  const names: string[] | undefined = settings.value.tls?.names
  const values$: Observable<Config> = settings.value$
  const hosts$: Observable<Config['upstreams']> = settings.select((all: Config) => all.upstreams)
  const narrower: Settings<{ retries: number }> = settings
  const any: Settings<unknown> = settings
  let current = settings.value
  current = config
  const copy = { ...settings.value }
  copy.retries = 2
  const sorted = [...settings.value.upstreams].sort()
  const { mode, since } = settings.value
  return [names, values$, hosts$, narrower, any, current, sorted, mode.kind === 'a' && mode.a, since.getTime()]
}

export const ofInstance = (settings: Settings<{ secret: Secret }>): Secret => settings.value.secret
export const valueOfAny = <T>(settings: Settings<T>): T => settings.value
export const valuesOfAny = <T>(settings: Settings<T>): Observable<T> => settings.value$
export const retriesOf = <T extends { retries: number }>(settings: Settings<T>): number => settings.value.retries
export const fieldOf = <T, Name extends keyof T>(settings: Settings<T>, name: Name): T[Name] => settings.value[name]
