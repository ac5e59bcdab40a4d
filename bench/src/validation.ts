// What record validation costs the leader: the checks of one produced batch of 16 KiB with
// record.validation.enable on and off. Network, storage and replication are not included.

import { seededRandom } from '@klamm/base'
import { runRecordTask } from '@klamm/broker'
import { BatchBuilder, type CompressionName, readBatches, verifyCrcs } from '@klamm/protocol'
import type { Comparison } from './compare.ts'

const batchBytes = 16 * 1024
const nowMs = 1_700_000_000_000
const random = seededRandom('validation')
const words = Array.from({ length: 64 }, () => random.bytes(4))

export function comparisons(): Comparison[] {
  return (['none', 'lz4'] as const).flatMap(codec =>
    [100, 1024].map(valueBytes => comparison(codec, valueBytes)),
  )
}

function comparison(compression: CompressionName, valueBytes: number): Comparison {
  const batch = build(compression, valueBytes)
  const task = {
    kind: 'validate',
    batch,
    rules: { needsKeys: false, minTimestamp: 0, maxTimestamp: 2 * nowMs, maxRecordBytes: 2 ** 30 },
    recompressTo: undefined,
    compressionLevel: undefined,
    maxMessageBytes: batch.length,
  } as const
  const checkHeader = () => verifyCrcs(batch, readBatches(batch))
  if (runRecordTask(task).outcome?.error !== 'NONE') throw new Error('the batch must be valid')
  return {
    name: `check a batch of ${valueBytes} B records, ${compression}`,
    variants: [
      { name: 'validation off', run: checkHeader },
      { name: 'validation on', run: () => checkHeader() && runRecordTask(task, 4 * 2 ** 20) },
    ],
  }
}

/** Values compress as text does. */
function build(compression: CompressionName, valueBytes: number): Uint8Array {
  const builder = new BatchBuilder()
  while (builder.sizeInBytes < batchBytes) {
    const value = new Uint8Array(valueBytes)
    for (let at = 0; at < valueBytes; at += 4) value.set(random.pick(words), at)
    builder.append({ key: random.bytes(4), value, timestamp: nowMs + (builder.recordCount >> 4) })
  }
  return builder.build({ compression })
}
