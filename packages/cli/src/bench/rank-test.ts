// The Mann-Whitney U test, which benchstat also uses. It assumes no distribution, and a stalled
// round counts no more than any other slow round.

/** The chance of a false finding in one direction: half of the usual 5 %. */
const significance = 0.025
/** The same in standard deviations of a normal distribution. */
const criticalZ = 1.96
/** Up to here the counts are safe integers, and beyond it U is close to normal. */
const maxExactPairs = 400

/** Whether `values` rank above `others` more often than chance explains. */
export function ranksHigher(values: readonly number[], others: readonly number[]): boolean {
  const [m, n] = [values.length, others.length]
  // The pairs that speak against it. A tie counts half.
  let u = 0
  for (const value of values) for (const other of others) u += (1 + Math.sign(other - value)) / 2
  if (m * n > maxExactPairs)
    return (m * n) / 2 - u - 0.5 >= criticalZ * Math.sqrt((m * n * (m + n + 1)) / 12)
  const counts = orderingsByU(m, n)
  return sumOf(counts.slice(0, Math.ceil(u) + 1)) <= significance * sumOf(counts)
}

/** How many orderings of `m` and `n` values have each U: a Gaussian binomial's coefficients. */
function orderingsByU(m: number, n: number): number[] {
  const counts = [1]
  const at = (u: number): number => counts[u] ?? 0
  for (let i = 1; i <= m; i++) {
    // Multiplies by (1 - q^(n + i)), and divides by (1 - q^i).
    for (let u = m * n; u >= n + i; u--) counts[u] = at(u) - at(u - n - i)
    for (let u = i; u <= m * n; u++) counts[u] = at(u) + at(u - i)
  }
  return counts
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0)
}
