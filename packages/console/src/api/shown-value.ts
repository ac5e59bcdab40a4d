// A definition stores a Date, a Set and the like as plain JSON, with a list of their types. The
// console shows the JSON and the list apart.

/** `types` reads like "at: Date, tags: Set". Any other text is returned unchanged. */
export function shownValue(text: string): { readonly text: string; readonly types?: string } {
  if (!text.includes('"klamm.types":')) return { text }
  try {
    const stored = JSON.parse(text) as { 'klamm.types': string[][]; 'klamm.value'?: unknown }
    // Another producer's JSON may have numbers that parsing would round.
    if (JSON.stringify(stored) !== text) return { text }
    const { 'klamm.types': list, ...members } = stored
    const types = list.map(([type, ...path]) => (path.length ? `${path.join('.')}: ${type}` : type))
    const isWrapped = Object.keys(members).join() === 'klamm.value'
    const value = isWrapped ? members['klamm.value'] : members
    return { text: JSON.stringify(value), types: types.join(', ') }
  } catch {
    // It is truncated, or not a definition's value.
    return { text }
  }
}
