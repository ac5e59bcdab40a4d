// Reads the values of a submitted form.

export function textOf(form: FormData, name: string): string {
  const value = form.get(name)
  return typeof value === 'string' ? value : ''
}

/** Returns `{ [name]: number }`, or an empty object if the field is empty. */
export function numberField<Name extends string>(
  form: FormData,
  name: Name,
): Partial<Record<Name, number>> {
  const text = textOf(form, name)
  return text === '' ? {} : ({ [name]: Number(text) } as Record<Name, number>)
}

const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 })

/** A duration without rounding, so that a field that is left alone keeps its value. */
export function exact(ms = 0): string {
  const [unit, size] = units.find(([, each]) => ms % each === 0) ?? ['ms', 1]
  return ms > 0 ? `${ms / size}${unit}` : ''
}

/** In the hour that repeats when summer time ends, the time keeps the UTC offset of `nearMs`. */
export function localTimeNear(text: string, nearMs: number | null): number {
  const offsetAt = (ms: number): number => new Date(ms).getTimezoneOffset() * 60_000
  const offsetMs = offsetAt(nearMs ?? Date.now())
  const ms = Date.parse(`${text}Z`) + offsetMs
  return offsetAt(ms) === offsetMs ? ms : Date.parse(text)
}

/** Parses lines of `name=value`. `what` names the field in the error. */
export function pairsOf(text: string, what: string): { name: string; value: string }[] {
  const lines = text.split(/\r?\n/).filter(line => line.trim() !== '')
  return lines.map(line => {
    const at = line.indexOf('=')
    if (at < 1) throw new Error(`Each line of ${what} must be name=value, got: ${line}`)
    return { name: line.slice(0, at).trim(), value: line.slice(at + 1) }
  })
}

/** Parses a list such as `0, 3, 7`. `what` names the field in the error. */
export function numbersOf(text: string, what: string): number[] {
  const items = text.split(/[\s,]+/).filter(item => item !== '')
  if (items.every(item => /^\d{1,9}$/.test(item))) return items.map(Number)
  throw new Error(`${what} must be numbers separated by commas, got: ${text}`)
}
