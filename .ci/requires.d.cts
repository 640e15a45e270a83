declare const requires: Record<'rxjs' | 'croner' | 'cbor-x', () => unknown>
export = requires
