/** Recognises a secret that is the result of a mistake, and that others can therefore guess. */

/** `${NAME}`, `$(NAME)`, `{{ name }}`, or `$NAME` or `%NAME%` as a whole part of the value. */
export const UNEXPANDED =
  /\$\{\w[^${}]*\}|\$\(\w[^$()]*\)|\{\{[^{}]+\}\}|(?:^|[\s"':,/])(?:\$[A-Z_]+|%[A-Z_]+%)(?:$|[\s"':,./\\])/

/** The whole text is a placeholder. A random password may contain `${x}` by chance. */
const PLACEHOLDER = /^(?:\$\{.+\}|\$\(.+\)|\{\{.+\}\}|\$[A-Z][A-Z\d_]+|%[A-Z][A-Z\d_]+%|<[\w .-]+>|`.+ .+`)$/
/** Other forms, which chance hardly gives: `shop-${NAME}`, `$lower_case`, and references to a manager of secrets. */
const REFERENCES = [
  /\$\{[A-Z][A-Z\d_]{3,}[:}-]/,
  /^\$[a-z]+_[a-z_]+$/,
  /^(?:arn:aws[a-z-]*:|op:\/\/|vault:)[\w:/#. -]+$/,
]
/** Base64 may begin with a slash too, but hardly with these folders, and it has capitals and no dots. */
const PATHS = [
  /^(?:\/(?:etc|run|var|mnt|opt|srv|home|secrets?)\/|\.{1,2}\/|~\/|file:\/\/|[A-Z]:\\)[\w ./\\-]+$/,
  /^[a-z\d._-]*(?:\/[a-z\d._-]+){2,}$/,
  /^(?=.*secret)[a-z\d._-]*\/[a-z\d._-]+$/,
  /^[\w./-]+\.(?:secret|key|txt|pem|env)$/,
]
const REPEATED = /^(.{1,8})\1+$/s
const DIFFERENT_MIN = 4
/** Longer texts are no such mistake, and are not searched. */
const LENGTH_MAX = 1024

/** The secrets that the manual shows, and that its earlier editions have shown. */
const SAMPLES = [
  'only-for-trying-it-out',
  'only for trying it out on this machine',
  'only for this example',
  'only for this example, on this machine',
  'take this from your secrets',
]

export const IS_PLACEHOLDER = 'is a placeholder that was not expanded'
export const NAMES_FILE = 'is the name of a file, and not its content'

const bare = (secret: string) => secret.trim().replace(/^(["'])(.*)\1$/s, '$2')

/**
 * Undefined for a secret without a known fault. The result does not show the secret.
 * @example whyGuessable('${SHOP_SECRET}') // 'is a placeholder that was not expanded'
 */
export function whyGuessable(secret: string | Uint8Array, isFile?: (path: string) => boolean): string | undefined {
  const text = bare(typeof secret === 'string' ? secret : Buffer.from(secret).toString('latin1'))
  if (text.length > LENGTH_MAX) return undefined
  if (isPlaceholder(text)) return IS_PLACEHOLDER
  if (PATHS.some(path => path.test(text)) || isFile?.(text)) return NAMES_FILE
  return REPEATED.test(text) || new Set(text).size < DIFFERENT_MIN ? 'repeats a few characters' : undefined
}

function isPlaceholder(text: string): boolean {
  return [PLACEHOLDER, ...REFERENCES].some(form => form.test(bare(text)))
}

export function isSample(secret: string): boolean {
  return SAMPLES.includes(bare(secret))
}

/** @param why from `whyGuessable` */
export function guessableSecret(why: string, name = 'the shared secret'): string {
  return (
    `${name} ${why}, so others can guess it. Make one with "openssl rand -base64 32 > FILE", ` +
    'and name that file in VIVARIUM_SECRET_FILE or the option secretFile'
  )
}
