// The error for bytes on disk that fail a check. A disk thread loads this module.

/** A file is not as it was written. The message continues a sentence that begins with its name. */
export class Damage extends Error {
  /** Survives the way from a disk thread. */
  readonly code = 'damaged'
}
