// Which instances of a service the cluster can lose at present. An instance is a broker together
// with the workers in its process, so a job that kills one of these kills the broker too.

export interface Instances {
  /** How long a job waits at most for an instance that may be lost, in ms. */
  readonly holdMs: number
  /** The number of registered brokers. */
  readonly count: number
  /** The brokers that serve, and have not announced a stop. */
  readonly serving: readonly number[]
  /** The brokers that are too slow to stand in for one that is lost. */
  readonly demoted: readonly number[]
  /** With the autopilot: since when each absent broker has been away, on the wall clock. */
  readonly away: readonly { readonly brokerId: number; readonly sinceMs: number }[]
  readonly voters: readonly number[]
  /** The in-sync replicas of the store, and how many of them must remain. */
  readonly isr: readonly number[]
  readonly minIsr: number
}

/** Whether the quorum and the store would go on without the broker. */
export function mayLose({ serving, voters, isr, minIsr }: Instances, brokerId: number): boolean {
  const remaining = (ids: readonly number[]): number =>
    ids.filter(id => id !== brokerId && serving.includes(id)).length
  if (voters.includes(brokerId) && 2 * remaining(voters) <= voters.length) return false
  return !isr.includes(brokerId) || remaining(isr) >= minIsr
}
