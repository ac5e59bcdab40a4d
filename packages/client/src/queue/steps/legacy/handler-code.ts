// Identifies the code that a run executes. Job threads import this file, which imports nothing.

export interface HandlerCode {
  /** The same object for all runs of a handler in this thread. As a string, it is the source. */
  readonly handler: object
  readonly jobName: string
  readonly jobId: string
}

const hashes = new WeakMap<object, number>()

/** Stored with each step: 24 bits of FNV-1a. It does not cover functions that the handler calls. */
export function hashOfSource(handler: object): number {
  const known = hashes.get(handler)
  if (known !== undefined) return known
  let hash = 0x811c9dc5
  for (const char of `${handler}`) hash = Math.imul(hash ^ char.charCodeAt(0), 0x01000193)
  hashes.set(handler, hash >>> 8)
  return hash >>> 8
}
