// Encodes real record batches for the in-memory shard log.

import { BatchBuilder } from '@klamm/protocol'
import type { BatchWriter } from './memory-shard-log.ts'

export const writeBatch: BatchWriter = (records, baseOffset, producer) => {
  const builder = new BatchBuilder()
  for (const { key, value } of records) builder.append({ key, value, timestamp: 1 })
  return builder.build({ baseOffset, ...producer, isTransactional: producer !== undefined })
}
