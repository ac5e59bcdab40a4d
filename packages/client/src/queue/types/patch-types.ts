// The public types of `step.patched`.

/** Options of `step.patched`. */
export interface PatchOptions {
  /**
   * With false, no further job takes the new branch, but those that have taken it keep it. Deploy
   * that first, so that the deploy which enables the patch can be rolled back. Default: true.
   */
  readonly enabled?: boolean | undefined
  /**
   * A step that only the new branch has. A job that has stored it takes that branch. This repairs
   * a deploy that has added or renamed the step without a patch.
   */
  readonly impliedBy?: string | undefined
}

export type PatchStep = {
  /**
   * Chooses between the old and the new steps of a handler that has changed. Call it before the
   * first step: a new job then gets true and stores that, and one that has stored steps without the
   * patch gets false. All calls with one name agree. Throws inside a step or an undo.
   */
  patched(name: string, options?: PatchOptions): boolean
}
