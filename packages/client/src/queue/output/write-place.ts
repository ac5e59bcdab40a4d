// Where a handler is when it calls `job.write`, `job.log` or `job.updateProgress`.

export interface WritePlace {
  /** The step whose function has made the call. */
  readonly step?: string | undefined
  /** The `order` of the last end that the handler has got. */
  readonly position: number
  /** The handler has yet to begin a step that an earlier run has begun. */
  readonly isBehind: boolean
  /** The same for a step that has followed a failure, which this run may not have. */
  readonly mayBeBehind?: boolean
  /** The handler has awaited nothing since its start or since that end. */
  readonly isPrompt: boolean
  /** A step is open, so a replay may make this call after later ends. */
  readonly isConcurrent?: boolean
  /**
   * For a call from a callback, such as a socket's, while the function of this step runs; null if
   * several run, or if the handler awaits the calling code.
   * A replay that skips the function may not make the call.
   */
  readonly during?: string | null | undefined
  /** In an exact run: a step is open, and the call has followed an ordinary await or an event. */
  readonly isAmbiguous?: boolean
  /** The same number for calls with no await between them but that of each other. */
  readonly turn?: number
}
