/** A test of a fleet that meets a second store, and the checks that such tests share. */
import { expect } from 'chai'
import type { Instance } from '../instance.ts'
import { SecondStore } from '../second-store.ts'
import { type Story, storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'

const { TEST_SEED = 1 } = process.env

export function story(
  name: string,
  play: (fleet: StoredFleet, second: SecondStore) => Promise<void>,
  more?: Partial<Story>,
) {
  it(name, async () => {
    const whole = { ...more, name: `A1: ${name}`, play: (fleet: StoredFleet) => play(fleet, new SecondStore(fleet)) }
    const { violation } = await storeRun(whole, Number(TEST_SEED))
    expect(violation, violation?.message).to.equal(undefined)
  })
}

export const says = (fleet: StoredFleet, instance: Instance, text: RegExp, withinMs: number) =>
  fleet.until(
    'A1',
    () => !instance.causes.some(({ message }) => text.test(message)) && `${instance} does not say ${text}`,
    withinMs,
  )
export const hasNoConflict = (fleet: StoredFleet) =>
  fleet.until('A1', () => fleet.wanted.some(each => each.reports('store-conflict')) && 'a conflict stays', 15_000)
