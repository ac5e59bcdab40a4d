// The public options that say how a handler with steps is replayed.

/** Error classes by the keys under which they are stored, as in `{ Declined }`. */
export type ErrorList = Readonly<Record<string, { readonly prototype: object }>>

/** Options of `defineQueue`, `Queue.worker` and `checkHandler` for handlers with steps. */
export interface ReplayOptions {
  /** @internal It has no effect. */
  readonly replay?: 'exact' | undefined
  /**
   * The steps that unfinished jobs have stored, but that the handler no longer calls. A job
   * with any other missing step is held. A RegExp matches names that were made in a loop.
   */
  readonly removedSteps?: readonly (string | RegExp)[] | undefined
  /** The classes that the error of a step keeps, for `instanceof`. */
  readonly errors?: ErrorList | undefined
}

/** Why a waiting job cannot be replayed. It uses no slot and no attempt until a deploy frees it. */
export interface JobHold {
  /**
   * - `missing`: the handler has not called this stored step. Keep the job's path with
   *   `step.patched`, or list a step that is gone in `removedSteps`.
   * - `added`: this new step keeps the handler from reaching an undo. Use `step.patched`.
   * - `old_workers`: only batch workers or share consumers are connected, which cannot replay.
   */
  readonly reason: 'missing' | 'added' | 'old_workers'
  /** Missing for `old_workers`. */
  readonly step?: string | undefined
  /** With `missing`: the first step that the handler waits for, and the job has not stored. */
  readonly newStep?: string | undefined
  /** With `missing`: the replay has failed there with this error. */
  readonly error?: string | undefined
}
