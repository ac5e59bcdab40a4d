// A running producer whose topic is deleted does not wait out its delivery timeout.

import { expect, test } from 'vitest'
import { scene } from '../rebalances/scene.ts'

const unknown = 'UNKNOWN_TOPIC_OR_PARTITION'

test.each([
  ['creates the topic again', true, 0, 0, 'sent'],
  ['fails if it may not create the topic', false, 0, 0, unknown],
  ['uses a topic that was created again', false, 1, 0, 'sent'],
  ['fails if that topic lacks its partition', false, 1, 1, unknown],
])('a send after the deletion %s', (_, allowAutoTopicCreation, numPartitions, partition, outcome) =>
  scene(2, async ({ kafka, world }) => {
    const [admin, producer] = [kafka.admin(), kafka.producer({ allowAutoTopicCreation })]
    const send = () => producer.send({ topic: 't', messages: [{ partition, value: 'x' }] })
    await send()
    await admin.deleteTopics({ topics: ['t'] })
    if (numPartitions > 0) await admin.createTopics({ topics: [{ topic: 't', numPartitions }] })
    const startMs = world.clock.monotonicMs()
    const sending = send().then(() => 'sent')
    expect(await sending.catch(error => error.code)).toBe(outcome)
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(5_000)
  }),
)
