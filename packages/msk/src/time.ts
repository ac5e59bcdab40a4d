// Converts Unix timestamps in milliseconds to dates and strings.

export function dateOf(ms: number): Date {
  return new Date(ms)
}

/** Formats a time as ISO 8601, the format that the MSK API uses. */
export function isoTime(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : dateOf(ms).toISOString()
}
