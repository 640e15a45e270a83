/**
 * Transactions that move money between accounts, which they open and close (C18).
 * - The sum stays the same. So no transaction rests on an outdated balance, also of an account that was opened again.
 * - There are never more than three accounts. So no transaction rests on an outdated list of children.
 */
import type { Transaction } from '../../../lib/client/calls/transact.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { Violation } from '../checkers/violation.ts'
import type { Chain, Committed } from './checkers/chain.ts'

export const BANK = '/bank'
const NAMES = ['ann', 'bob', 'cat', 'dan']
const SUM = 100
const ACCOUNTS_MAX = 3

/** @param tokens gets the values that the last run has written, each with a new token, and the balance after it */
export function transfer(random: SeededRandom, token: () => string, tokens: string[]): Transaction<string, void> {
  const payee = random.pick(NAMES)
  const [payer, share] = [random.below(ACCOUNTS_MAX), random.pick([0.3, 0.5, 1])]
  return async view => {
    tokens.length = 0
    const value = (balance: number): string => {
      tokens.push(`${token()} ${balance}`)
      return tokens.at(-1)!
    }
    if (!(await view.exists(BANK))) {
      view.create(BANK, value(0))
      view.create(`${BANK}/${payee}`, value(SUM))
      return
    }
    const accounts = await view.getChildren(BANK)
    const from = accounts[payer % accounts.length]!
    const has = balanceOf(await view.get(`${BANK}/${from}`))
    const paid = Math.ceil(has * share)
    if (from === payee) throw new Error('of the application')
    if (paid === has) view.delete(`${BANK}/${from}`)
    else view.set(`${BANK}/${from}`, value(has - paid))
    if (accounts.includes(payee)) {
      const had = balanceOf(await view.get(`${BANK}/${payee}`))
      view.set(`${BANK}/${payee}`, value(had + paid))
    } else {
      if ((await view.getChildren(BANK)).length >= ACCOUNTS_MAX) throw new Error('of the application')
      view.create(`${BANK}/${payee}`, value(paid))
    }
  }
}

export class Transfers {
  readonly #chain: Chain

  constructor(chain: Chain) {
    this.#chain = chain
  }

  committed({ zxid, changes }: Committed): void {
    if (!changes.some(({ path }) => path.startsWith(BANK))) return
    const accounts = this.#chain.now(BANK)?.children ?? []
    const balances = accounts.map(name => balanceOf(this.#chain.now(`${BANK}/${name}`)?.value))
    const sum = balances.reduce((all, each) => all + each, 0)
    if (sum !== SUM) throw new Violation('C18', `the accounts have ${balances} after ${zxid}, not ${SUM}`)
    if (accounts.length > ACCOUNTS_MAX) throw new Violation('C18', `there are the accounts ${accounts} after ${zxid}`)
  }
}

function balanceOf(value = ''): number {
  return Number(value.slice(value.lastIndexOf(' ') + 1))
}
