// Allocates memory that the caller is about to overwrite.

/** An unpooled buffer that is not zeroed. No part may be exposed before it is overwritten. */
export function uninitialized(byteLength: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(byteLength).buffer)
}
