// Memory for bytes that are about to be copied into it.

/** Of its own, and not cleared: no part may be shown to anybody before it is written over. */
export function uninitialized(byteLength: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(byteLength).buffer)
}
