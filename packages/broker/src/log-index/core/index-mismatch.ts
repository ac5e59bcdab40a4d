// The error after which an index is built again from its log.

/** Thrown when an index is inconsistent with itself or with the partition's log. */
export class IndexMismatchError extends Error {
  override readonly name = 'IndexMismatchError'
}
