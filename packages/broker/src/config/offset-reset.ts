// Parses share.auto.offset.reset (KIP-932, KIP-1106).

export type OffsetReset = 'latest' | 'earliest' | { readonly durationMs: number }

/** The ISO 8601 durations that Java's `Duration` accepts, without signs. */
const duration = /^P(?!$)(?:(\d+)D)?(?:T(?!$)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{0,9})?)S)?)?$/i
const unitsMs = [86_400_000, 3_600_000, 60_000, 1_000]
const prefix = 'by_duration:'

/** Parses a value of share.auto.offset.reset. Returns undefined if `text` is invalid. */
export function parseOffsetReset(text: string): OffsetReset | undefined {
  if (text === 'latest' || text === 'earliest') return text
  const match = text.startsWith(prefix) ? duration.exec(text.slice(prefix.length)) : null
  if (match === null) return undefined
  const durationMs = unitsMs.reduce((sum, unitMs, i) => sum + unitMs * Number(match[i + 1] ?? 0), 0)
  return { durationMs: Math.round(durationMs) }
}

export function problemWithOffsetReset(text: string): string | undefined {
  if (parseOffsetReset(text) !== undefined) return undefined
  return 'must be latest, earliest or by_duration:<ISO 8601 duration>, such as by_duration:PT1H'
}
