// The data directory of a stopped broker on a real disk, with two topics in its metadata.

import { present, seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { BatchBuilder, readBatchHeader } from '@klamm/protocol'
import { TestCluster } from '../../metadata/testing/test-cluster.ts'
import { encodeImage } from '../../quorum/metadata-codec.ts'
import { openLmdbEngine } from '../../storage/engine/lmdb-engine.ts'
import { openMetaStore } from '../../storage/meta-store.ts'
import { openRaftState } from '../../storage/raft/raft-state.ts'
import { openSegmentStore, type PartitionLog } from '../../storage/segments/segment-store.ts'

const clusterId = 'MkU3OEVBNTcwNTJENDM2Qg'
const directoryId = 'AAAAAAAAAAAAAAAAAAAABQ'
const voters = [1, 2].map(nodeId => ({ nodeId, directoryId }))

/**
 * The number of records per partition. A batch has ten records, and a segment has several batches.
 */
export const recordCount = 500

export async function storedDirectory(): Promise<string> {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory, durability: 'os' })
  const random = seededRandom('examine')
  const meta = await openMetaStore(engine, { clusterId, brokerId: 1, directoryId, random })
  const raft = await openRaftState({
    ...{ storage: engine, meta, brokerId: 1, directoryId, voters, random },
    log: silentLogger,
  })
  const { image } = withTopics(['orders', 'letters'])
  const { offset: index, epoch: term } = image.position
  await raft.store.write({
    hardState: undefined,
    truncateFrom: undefined,
    snapshot: { index, term, configuration: { voters }, data: encodeImage(image) },
    logStart: { index, term },
    entries: [],
  })
  await raft.store.close()
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    segmentBytes: 20_000,
    onFailure(error) {
      throw error
    },
  })
  const logs = ['orders', 'letters'].map(name => {
    const topic = present(image.topics.byName(name), 'the topic must exist')
    return { name, log: store.log(`${topic.id}-0`) }
  })
  for (let i = 0; i < recordCount; i += 10) {
    for (const { name, log } of logs) await append(log, name)
  }
  await store.close()
  await meta.set('cleanEndSequence', store.endSequence)
  await meta.close(true)
  await engine.close()
  return directory
}

function withTopics(names: readonly string[]): TestCluster {
  const cluster = new TestCluster()
  cluster.start([1, 2])
  for (const name of names) cluster.createPartition(name, [1, 2])
  return cluster
}

/** Appends records whose values contain the topic name and the offset. */
async function append(log: PartitionLog, name: string): Promise<void> {
  const builder = new BatchBuilder()
  const baseOffset = log.logEndOffset
  for (let offset = baseOffset; offset < baseOffset + 10; offset++) {
    const value = new TextEncoder().encode(`${name} number ${offset}`)
    builder.append({ key: null, value, timestamp: offset })
  }
  const bytes = new Uint8Array(builder.build({ baseOffset, partitionLeaderEpoch: 3 }))
  log.append(bytes, readBatchHeader(bytes))
  await log.whenDurable(log.logEndOffset)
}
