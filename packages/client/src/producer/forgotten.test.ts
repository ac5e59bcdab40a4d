// Tests logs that have lost the producer's state, after a long idle period or because the topic was
// re-created. Apache Kafka then accepts any sequence number, so it could accept the second batch
// first and reject the first batch forever (KAFKA-14920).

import { Produce } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import type { Producer } from './producer.ts'
import { refusal, values } from './testing/stored.ts'

/** Creates a producer with one record per batch, and has it store three records. */
async function known(fake: FakeCluster): Promise<Producer> {
  const producer = new Kafka(fake.options()).producer({ batchBytes: 70, lingerMs: 0 })
  await fake.settle(Promise.all(sendAll(producer, ['a', 'b', 'c'])))
  return producer
}

function sendAll(producer: Producer, names: readonly string[]): Promise<unknown>[] {
  return names.map(value => {
    return producer.send({ topic: 'a', messages: [{ value, partition: 0 }] })
  })
}

/** Rejects the next Produce request, as a leader does when it is not ready yet. */
function refuseOne(fake: FakeCluster): void {
  fake.once(Produce, request => refusal(request, 'NOT_LEADER_OR_FOLLOWER'))
}

for (const takesAnySequence of [true, false]) {
  const kind = takesAnySequence ? 'accepts any first sequence' : 'requires a first sequence of 0'

  test(`no record is lost or reordered after an idle day, if the log ${kind}`, async () => {
    await using fake = new FakeCluster({ topics: { a: 1 }, takesAnySequence })
    const producer = await known(fake)
    await fake.run(25 * 3_600_000)
    fake.forgetProducers('a', 0)
    refuseOne(fake)
    await fake.settle(Promise.all(sendAll(producer, ['d', 'e', 'f'])))
    expect(values(fake, 'a')).toEqual(['a', 'b', 'c', 'd', 'e', 'f'])
    await fake.settle(producer.close())
  })

  test(`no record is lost or reordered in a re-created topic, if the log ${kind}`, async () => {
    await using fake = new FakeCluster({ topics: { a: 1 }, takesAnySequence })
    const producer = await known(fake)
    fake.deleteTopic('a')
    fake.createTopic('a', 1)
    // Let the metadata expire, so that the producer sees the new topic before any batch is
    // rejected.
    await fake.run(301_000)
    await fake.settle(Promise.all(sendAll(producer, ['d'])))
    fake.deleteTopic('a')
    fake.createTopic('a', 1)
    await fake.run(301_000)
    refuseOne(fake)
    await fake.settle(Promise.all(sendAll(producer, ['e', 'f', 'g'])))
    expect(values(fake, 'a')).toEqual(['e', 'f', 'g'])
    await fake.settle(producer.close())
  })
}
