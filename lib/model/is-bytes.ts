/** `instanceof Uint8Array` for every realm. Under jsdom, a Buffer is no instance of the global `Uint8Array`. */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array')
  )
}
