// Process warnings, for the code that has no logger: serdes, and what job threads import.

const maxKeys = 100
const warned = new Map<string, Set<string>>()

/** Once per thread for each code and key. */
export function warnOnce(code: string, message: string, key = ''): void {
  if (hasWarned(code, key)) return
  warned.set(code, (warned.get(code) ?? new Set<string>()).add(key))
  process.emitWarning(message, { code })
}

/** Whether `warnOnce` would do nothing. */
function hasWarned(code: string, key: string): boolean {
  const keys = warned.get(code)
  return keys !== undefined && (keys.has(key) || keys.size === maxKeys)
}
