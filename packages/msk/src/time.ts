// Conversions of Unix time in ms.

export function dateOf(ms: number): Date {
  return new Date(ms)
}

/** ISO 8601, as the MSK API writes times. */
export function isoTime(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : dateOf(ms).toISOString()
}
