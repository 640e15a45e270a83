// What a program uses to talk to its MemberProcess. It exits with that parent.
// This is JavaScript, so that programs of the built package need no compiler. parent.d.mts describes the exports.
process.on('disconnect', () => process.exit(1))

export const plan = JSON.parse(process.argv[2])

export function report(message) {
  return new Promise(resolve => process.send(message, () => resolve()))
}

export function takeOrders(orders) {
  const all = { ready() {}, ...orders }
  process.on('message', async ([answerTo, name, ...given]) => report({ answerTo, answer: await all[name](...given) }))
}
