// Process warnings, for the code that has no logger: serdes, and what job threads import.

const maxKeys = 100
const warned = new Map<string, Set<string>>()

/** Once per thread for each code and key. */
export function warnOnce(code: string, message: string, key = ''): void {
  const keys = warned.get(code) ?? new Set()
  if (keys.has(key) || keys.size === maxKeys) return
  warned.set(code, keys.add(key))
  process.emitWarning(message, { code })
}
