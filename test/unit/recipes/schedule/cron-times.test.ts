/** When expressions are due, in particular where the clocks change. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { cronTimes } from '../../../../lib/recipes/schedule/cron-times.ts'

const HOUR = 3_600_000
const at = (iso: string) => Date.parse(iso)
const iso = (time: number | undefined) => time && new Date(time).toISOString().slice(0, 16)

describe('cron times', () => {
  it('are those of the time zone, once a day also when the clocks change', () => {
    const { next } = cronTimes('30 2 * * *', 'Europe/Berlin')
    expect(iso(next(at('2026-07-01T12:00Z')))).to.equal('2026-07-02T00:30')
    expect(iso(next(at('2026-03-28T12:00Z')))).to.equal('2026-03-29T01:00')
    expect(iso(next(at('2026-03-29T01:00Z')))).to.equal('2026-03-30T00:30')
    expect(iso(next(at('2026-10-24T12:00Z')))).to.equal('2026-10-25T00:30')
    expect(iso(next(at('2026-10-25T00:30Z')))).to.equal('2026-10-26T01:30')
  })

  it('are those of the package cron for its steps and nicknames', () => {
    const firstThree = (cron: string) => {
      const { next } = cronTimes(cron, 'UTC')
      const first = next(at('2026-01-01T00:00Z'))!
      const second = next(first)!
      return [first, second, next(second)!].map(time => new Date(time).toISOString().slice(8, 19)).join()
    }
    const expected = {
      '0 0/5 * * * *': '01T00:05:00,01T00:10:00,01T00:15:00',
      '5/20,7 * * * *': '01T00:05:00,01T00:07:00,01T00:25:00',
      '0 0 2/10 * *': '02T00:00:00,12T00:00:00,22T00:00:00',
      '0 0 * * MON/2': '02T00:00:00,04T00:00:00,05T00:00:00',
      '*/90 * * * *': '01T01:00:00,01T02:00:00,01T03:00:00',
      '@secondly': '01T00:00:01,01T00:00:02,01T00:00:03',
      '@Minutely': '01T00:01:00,01T00:02:00,01T00:03:00',
      '@weekdays': '02T00:00:00,05T00:00:00,06T00:00:00',
      '@weekends': '03T00:00:00,04T00:00:00,10T00:00:00',
    }
    for (const [cron, times] of Object.entries(expected)) expect(firstThree(cron), cron).to.equal(times)
  })

  it('are those of a fixed offset', () => {
    expect(iso(cronTimes('0 2 * * *', 'UTC+5:30').next(at('2026-07-01T12:00Z')))).to.equal('2026-07-01T20:30')
    expect(iso(cronTimes('0 2 * * *', 'utc-3').next(at('2026-07-01T12:00Z')))).to.equal('2026-07-02T05:00')
  })

  it('include the present moment, and exclude the times up to `since`', () => {
    const { latest, next } = cronTimes('0 2 * * *', 'UTC')
    const due = at('2026-01-05T02:00Z')
    expect(latest(due - 9 * 24 * HOUR, due)).to.equal(due)
    expect(latest(due - 1, due + HOUR)).to.equal(due)
    expect(latest(due, due + HOUR)).to.equal(undefined)
    expect(latest(due - HOUR, due - 1)).to.equal(undefined)
    expect(next(due)).to.equal(due + 24 * HOUR)
  })

  it('are the last that was due, whatever the clocks do', async () => {
    const crons = ['30 2 * * *', '0 3 * * *', '*/20 * * * *', '0 1,2,3 * * *', '15 2 * * SUN']
    const zones = ['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe', 'UTC']
    const times = crons.flatMap(cron => zones.map(zone => cronTimes(cron, zone)))
    const changes = [at('2026-03-29T00:00Z'), at('2026-10-25T00:00Z'), at('2026-03-08T06:00Z'), at('2026-11-01T06:00Z')]
    await fc.assert(
      fc.property(
        fc.constantFrom(...times),
        fc.constantFrom(...changes),
        fc.integer({ min: -30 * HOUR, max: 30 * HOUR }),
        fc.integer({ min: 0, max: 60 * HOUR }),
        ({ next, latest }, change, from, span) => {
          const since = change + from
          let last: number | undefined
          for (let due = next(since); due !== undefined && due <= since + span; due = next(due)) last = due
          expect(iso(latest(since, since + span))).to.equal(iso(last))
        },
      ),
      { numRuns: 100 },
    )
  })
})
