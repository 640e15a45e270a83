/** Tells whether a JavaScript number can hold a number that a person wrote. */

const DECIMAL = /^[-+]?(\d*)\.?(\d*)(?:e([-+]?\d+))?$/i
/** A double holds every decimal number of this many digits. */
const EXACT_DIGITS = 15

/**
 * What `Number` does to a decimal literal.
 * - `exact`: JavaScript prints the same number again, perhaps in another form.
 * - `rounded`: it drops the last digits of a fraction or a mantissa, as every program with doubles does.
 * - `changed`: it becomes another whole number, zero or infinity.
 *
 * @example fidelityOf('1.50') // 'exact'
 * @example fidelityOf('3.14159265358979323846') // 'rounded'
 * @example fidelityOf('9007199254740993.0') // 'changed'
 */
export function fidelityOf(literal: string): 'exact' | 'rounded' | 'changed' {
  if (literal.length <= EXACT_DIGITS && !/e/i.test(literal)) return 'exact'
  const value = Math.abs(Number(literal))
  if (!Number.isFinite(value)) return 'changed'
  const written = partsOf(literal)
  const printed = partsOf(String(value))
  if (written.digits === printed.digits && (value === 0 || written.point === printed.point)) return 'exact'
  return value === 0 || (value > Number.MAX_SAFE_INTEGER && written.hasUnits) ? 'changed' : 'rounded'
}

/** The significant digits, the place of the decimal point among them, and whether the digit for units is written. */
function partsOf(literal: string): { digits: string; point: number; hasUnits: boolean } {
  const [, whole = '', fraction = '', exponent = '0'] = DECIMAL.exec(literal) ?? []
  const all = whole + fraction
  const first = all.search(/[1-9]|$/)
  let end = all.length
  while (end > first && all[end - 1] === '0') end--
  return {
    digits: all.slice(first, end),
    point: whole.length - first + Number(exponent),
    hasUnits: Number(exponent) <= fraction.length,
  }
}
