// Delta debugging, for the failures of users' simulations and of our own.

/** Removes chunks for as long as the rest still fails, halving the chunk size in each pass. */
export async function thin<T>(
  items: readonly T[],
  stillFails: (rest: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let smallest = items
  for (let size = Math.ceil(items.length / 2); size > 0; size = Math.floor(size / 2)) {
    for (let at = 0; at < smallest.length;) {
      const rest = smallest.toSpliced(at, size)
      if (await stillFails(rest)) smallest = rest
      else at += size
    }
  }
  return smallest
}
