// The identity and age of a process, by which the declarations of a queue's settings are ordered.

export interface ProcessInfo {
  /** The same in all threads of the process. Operators see it. */
  readonly id: string
  /** The time since its start, by a monotonic clock. */
  ageMs(): number
}
