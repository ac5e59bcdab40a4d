// Computes the ticks (scheduled run times) of cron patterns with the croner package; see
// docs/decisions/0050-cron-by-croner.md. No clock is read: a result depends only on the arguments
// and on the runtime's time zone data.

import type { CronSchedule } from '@klamm/protocol'
import { Cron } from 'croner'

/** Returns a cron schedule's first run time after `ms`; undefined if there is none. */
export type TickAfter = (ms: number) => number | undefined

const maxPatternLength = 200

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
    const cron = new Cron(pattern, { timezone: timeZone })
    return ms => tickAfter(cron, ms)
  } catch (error) {
    return `${expected}, got ${got}: ${error instanceof Error ? error.message : String(error)}`
  }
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

/**
 * The time zone names validated so far. They are stored in lower case, so that different
 * capitalizations of the same name cannot make the set grow.
 */
const knownZones = new Set<string>()

function isTimeZone(timeZone: string): boolean {
  if (knownZones.has(timeZone.toLowerCase())) return true
  // Reject UTC offsets such as +01:00, because they work only from Node 22 on.
  if (!/^[A-Za-z][\w/+-]{0,60}$/.test(timeZone)) return false
  try {
    Intl.DateTimeFormat('en', { timeZone })
  } catch {
    return false
  }
  knownZones.add(timeZone.toLowerCase())
  return true
}
