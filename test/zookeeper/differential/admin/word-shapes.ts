/**
 * Reduces the answer to a four-letter word to its shape, without numbers, ids, dates and addresses.
 * Two servers in the same state must have the same shape, line by line, so that one tool can parse both.
 */

const forgotten: readonly (readonly [RegExp, string])[] = [
  [/(?<=^Zookeeper version: ).*$/gm, 'VERSION'],
  [/\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC \d{4}/g, 'DATE'],
  [/127\.0\.0\.1:\d+/g, 'ADDRESS'],
  [/0x[0-9a-f]+/g, 'HEX'],
  [/^[0-9a-f]+(?=: )/gm, 'HEX'],
  [/-?\d+\.\d+/g, 'FRACTION'],
  [/-?\d+/g, 'NUMBER'],
]

export function shapeOf(answer: string): string[] {
  return forgotten.reduce((text, [what, name]) => text.replace(what, name), answer).split('\n')
}

/** For lists without a fixed order or length: each distinct shape once, in order of first appearance. */
export function kindsOf(answer: string): string[] {
  return [...new Set(shapeOf(answer))]
}

/** The keys of `key=value` and `key<tab>value` lines, each with the shape of its value. */
export function keysOf(answer: string): Map<string, string> {
  return new Map(
    answer
      .split('\n')
      .filter(line => line.length > 0)
      .map(line => {
        const [, key, value] = /^([^=\t]+)[=\t](.*)$/.exec(line) ?? [undefined, line, '']
        return [key!, shapeOf(value!)[0]!]
      }),
  )
}
