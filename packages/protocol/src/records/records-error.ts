// The error for a malformed record batch from a peer. Unlike a request or response that cannot be
// decoded, such a batch affects only one partition and maps to a Kafka error code.

import type { ErrorName } from '../errors.ts'

/**
 * CORRUPT_MESSAGE: the bytes may have been corrupted in transit (lengths, format, checksum), so a
 * retry may help. INVALID_RECORD: the producer built an invalid batch. MESSAGE_TOO_LARGE:
 * decompressing the records would exceed a limit.
 */
export type RecordsErrorName = Extract<
  ErrorName,
  | 'CORRUPT_MESSAGE'
  | 'INVALID_RECORD'
  | 'INVALID_TIMESTAMP'
  | 'MESSAGE_TOO_LARGE'
  | 'UNSUPPORTED_COMPRESSION_TYPE'
  | 'UNSUPPORTED_FOR_MESSAGE_FORMAT'
>

/** The bytes are not valid record batches, or their records cannot be read. */
export class RecordsError extends Error {
  override readonly name = 'RecordsError'
  readonly errorName: RecordsErrorName

  constructor(errorName: RecordsErrorName, message: string, options?: ErrorOptions) {
    super(message, options)
    this.errorName = errorName
  }
}
