// Computes the ticks (scheduled run times) of cron patterns with the croner package; see
// docs/internals/design/share-groups.md#cron. No clock is read: a result depends only on the
// arguments and on the runtime's time zone data.

import type { CronSchedule } from '@klamm/protocol'
import { Cron, CronPattern } from 'croner'
import { LocalTimes } from './local-times.ts'

/** Returns a cron schedule's first run time after `ms`; undefined if there is none. */
export type TickAfter = (ms: number) => number | undefined

const maxPatternLength = 200

/** Allows a step after a single value, such as `0/5`. */
const syntax = { sloppyRanges: true }

/**
 * Parses a cron schedule into a function that computes its run times. Returns an error message for
 * the producer instead if the pattern or the time zone is invalid.
 */
export function ticksOf({ pattern, timeZone }: CronSchedule): TickAfter | string {
  const expected = 'header klamm.cron must be a cron pattern such as "0 8 * * 1-5"'
  const got = JSON.stringify(pattern.slice(0, maxPatternLength))
  // Reject colons, because the croner package would interpret such a pattern as a date.
  if (pattern.length > maxPatternLength || pattern.includes(':')) return `${expected}, got ${got}`
  if (!isTimeZone(timeZone)) {
    const zone = JSON.stringify(timeZone.slice(0, maxPatternLength))
    return `header klamm.tz must be an IANA time zone such as "Europe/Berlin", got ${zone}`
  }
  try {
    if (!isFixedTime(pattern)) {
      const cron = new Cron(pattern, { ...syntax, timezone: timeZone })
      return ms => tickAfter(cron, ms)
    }
    const cron = new Cron(pattern, { ...syntax, utcOffset: 0 })
    const times = LocalTimes.of(timeZone)
    return ms => {
      let localMs = tickAfter(cron, times.localAt(ms))
      // While a repeated hour passes for the second time, its local times have already run.
      while (localMs !== undefined && times.firstAt(localMs) <= ms)
        localMs = tickAfter(cron, localMs)
      return localMs === undefined ? undefined : times.firstAt(localMs)
    }
  } catch (error) {
    return `${expected}, got ${got}: ${error instanceof Error ? error.message : String(error)}`
  }
}

/**
 * Whether the pattern names times of day, each of which must run once on the days of a daylight
 * saving change. Other patterns describe an interval, and follow the clock. As in Vixie cron, those
 * are the patterns with a wildcard in the minutes or hours; `0/5` is one, and so are all 24 hours.
 */
function isFixedTime(pattern: string): boolean {
  const fields = pattern.trim().split(/\s+/)
  const minuteAndHour = fields.length === 5 ? fields.slice(0, 2) : fields.slice(1, 3)
  if (minuteAndHour.some(field => /^([*?]|0*\/)/.test(field))) return false
  const { hour: matches } = new CronPattern(pattern, undefined, syntax)
  return matches.some(isMatch => !isMatch)
}

function tickAfter(cron: Cron, ms: number): number | undefined {
  try {
    const tickMs = cron.nextRun(new Date(ms))?.getTime()
    return tickMs !== undefined && tickMs > ms ? tickMs : undefined
  } catch {
    // The search for the next run time went beyond the years that the croner package supports.
    return undefined
  }
}

function isTimeZone(timeZone: string): boolean {
  // Reject UTC offsets such as +01:00, which a broker of the last release may not know.
  if (!/^[A-Za-z][\w/+-]{0,60}$/.test(timeZone)) return false
  try {
    LocalTimes.of(timeZone)
  } catch {
    return false
  }
  return true
}
