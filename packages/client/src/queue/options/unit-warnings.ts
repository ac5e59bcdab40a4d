// Warns of numbers that are valid as ms, but were probably meant as seconds or days.

import type { ClientCore } from '../../core.ts'
import type { JobOptions } from '../types/types.ts'

/** The `shortRetentions` of a definition, whose queue gets all durations as numbers. */
export const retentionWarnings: unique symbol = Symbol.for('klamm.retentionWarnings')

const warned = new WeakMap<ClientCore, Set<string>>()

/** For the user's own options. A duration with a unit, or of whole minutes, is deliberate. */
export function shortRetentions(options: unknown): string[] {
  const { retention, deadLetterRetention, history } = Object(options)
  return Object.entries({ retention, deadLetterRetention, 'history.age': history?.age })
    .filter(([, ms]) => typeof ms === 'number' && ms < 3_600_000 && ms % 60_000 > 0)
    .map(([option, ms]) => `${inWords(option, ms)}, after which the data is deleted; ${advice}`)
}

/** `dedupFor` and `ttl` may well be short, so only whole minutes in seconds are reported. */
export function warnOfSeconds(
  { core, name }: { readonly core: ClientCore; readonly name: string },
  option: 'dedupFor' | 'ttl' | 'runAt' | 'from' | 'step.sleepUntil',
  value: JobOptions['runAt'] | string,
): void {
  const [ms, isTime] = [Number(value), option !== 'dedupFor' && option !== 'ttl']
  const isOdd = isTime ? ms >= 1e9 && ms < 1e10 : ms < 1e6 && ms % 60 === 0 && ms % 500 > 0
  if (!isOdd || warned.get(core)?.has(option)) return
  warned.set(core, (warned.get(core) ?? new Set<string>()).add(option))
  const past = `${option}: ${ms} means a time in 1970; multiply seconds by 1000`
  core.env.log.warn(isTime ? past : `${inWords(option, ms)}; ${advice}`, { name })
}

const advice = "a number is in ms, so give it a unit, as in '30s' or '14d'"

function inWords(option: string, ms: number): string {
  return `${option}: ${ms} means ${ms < 1_000 ? `${ms} milliseconds` : `${ms / 1_000} seconds`}`
}
