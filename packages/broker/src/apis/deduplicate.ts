// Deduplicates request items. A request can repeat an item any number of times for a few bytes
// each, so a small request could otherwise cause a large or expensive response.

/** Removes duplicates, in order of first appearance. */
export function deduplicate<T>(
  asked: readonly T[],
  keyOf: (item: T) => string | number,
): readonly T[] {
  return [...new Map(asked.map(item => [keyOf(item), item])).values()]
}

/** Returns a function that returns true only the first time it is called for each partition. */
export function firstOccurrenceFilter(): (topic: string, partitionIndex: number) => boolean {
  const seen = new Map<string, Set<number>>()
  return (topic, partitionIndex) => {
    const known = seen.get(topic)
    if (known === undefined) seen.set(topic, new Set([partitionIndex]))
    else if (known.has(partitionIndex)) return false
    else known.add(partitionIndex)
    return true
  }
}
