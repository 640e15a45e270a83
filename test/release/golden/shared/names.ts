/** Keys of a shared map, and the names of their znodes. */
export const NAMES = new Map([
  ['late show: Zoë@example.com', 'late show: Zoë@example.com'],
  ['__proto__', '__proto__'],
  ['', '%'],
  ['.', '%2E'],
  ['..', '%2E%2E'],
  ['a/50%\n', 'a%2F50%25%0A'],
  ['😀', '%F0%9F%98%80'],
  ['\ud800', '%uD800'],
])
