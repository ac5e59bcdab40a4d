// Where a handler is when it calls `job.write`, `job.log` or `job.updateProgress`.

export interface WritePlace {
  /** The step whose function has made the call. */
  readonly step?: string | undefined
  /** The `order` of the last end that the handler has got. */
  readonly position: number
  /** The handler has yet to begin a step that an earlier run has begun. */
  readonly isBehind: boolean
  /** The call may repeat one that an earlier run has made at a lower position. */
  readonly mayBeBehind?: boolean
  /** The handler has awaited nothing since its start or since that end. */
  readonly isPrompt: boolean
  /** A step is open, so a replay may make this call after later ends. */
  readonly isConcurrent?: boolean
  /** A step is open, and the call has followed an ordinary await or an event. */
  readonly isLoose?: boolean
  /** Such a call while a step's function runs. A replay that skips the function may not make it. */
  readonly isBeside?: boolean
  /** Outside steps: one number for calls with no await between them but that of each other. */
  readonly turn?: number | undefined
}
