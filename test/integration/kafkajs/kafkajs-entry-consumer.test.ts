// Compares the consumer of `@klamm/client/kafkajs` with that of KafkaJS. Each program runs on both
// libraries against the same cluster, and must get the same results.

import type { Cluster } from '@klamm/cluster'
import type theirs from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'
import { maxWaitTimeInMs, programsOn, until } from './kafkajs-programs.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(() => cluster?.close())

const { kafkaOf, newTopic, same, fill } = programsOn(() => cluster)

test('a batch reports its offsets and lag, and uncommittedOffsets() the resolved offset', async () => {
  const batches = await same('batches', 1, async (library, topic) => {
    await fill(library, topic, 10)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    const seen: unknown[] = []
    await consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch, resolveOffset, heartbeat, isRunning, isStale, ...rest }) => {
        resolveOffset('3')
        await heartbeat()
        seen.push({
          first: batch.firstOffset(),
          last: batch.lastOffset(),
          lag: [batch.offsetLag(), batch.offsetLagLow()],
          highWatermark: batch.highWatermark,
          isEmpty: batch.isEmpty(),
          values: batch.messages.map(({ value }) => value?.toString()),
          state: [isRunning(), isStale()],
          uncommitted: rest.uncommittedOffsets().topics.flatMap(({ partitions }) => {
            // KafkaJS returns the partition as a string, contrary to its types.
            return partitions.map(({ partition, offset }) => `${partition}: ${offset}`)
          }),
        })
      },
    })
    await until(() => seen.length >= 1, 'a batch')
    await consumer.disconnect()
    return seen[0]
  })
  expect(batches).toMatchObject({ first: '0', last: '9', uncommitted: ['0: 4'] })
})

test('redelivers unresolved messages when eachBatchAutoResolve is false', async () => {
  const firsts = await same('unresolved', 1, async (library, topic) => {
    await fill(library, topic, 10)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const seen: unknown[] = []
    await consumer.run({
      eachBatchAutoResolve: false,
      eachBatch: async ({ batch, resolveOffset }) => {
        const first = Number(batch.firstOffset())
        seen.push(first)
        resolveOffset(`${first + 3}`)
      },
    })
    await until(() => seen.length >= 3, 'three batches')
    await consumer.disconnect()
    return seen.slice(0, 3)
  })
  expect(firsts).toEqual([0, 4, 8])
})

test('commits consumed offsets, and resumes at the offset of seek() or commitOffsets()', async () => {
  const seen = await same('progress', 1, async (library, topic) => {
    await fill(library, topic, 6)
    const values: string[][] = []
    const run = async (act: (consumer: theirs.Consumer) => unknown, count: number) => {
      const got: string[] = []
      values.push(got)
      const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        autoCommit: values.length !== 2,
        eachMessage: async ({ message }) => {
          got.push(`${message.value}`)
        },
      })
      await act(consumer)
      await until(() => got.length >= count, `${count} messages`)
      await consumer.disconnect()
      got.splice(count)
    }
    await run(() => {}, 6)
    await run(consumer => {
      consumer.seek({ topic, partition: 0, offset: '4' })
      return consumer.commitOffsets([{ topic, partition: 0, offset: '3' }])
    }, 2)
    await run(() => {}, 3)
    return values
  })
  expect(seen.map(values => values[0])).toEqual(['v0', 'v4', 'v3'])
})

test('delivers no messages from a paused topic until it is resumed', async () => {
  const seen = await same('paused', 1, async (library, topic) => {
    await fill(library, topic, 4)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic: new RegExp(`^${topic}$`), fromBeginning: true })
    const got: string[] = []
    let resume: (() => void) | undefined
    await consumer.run({
      eachMessage: async ({ message, pause }) => {
        got.push(`${message.value}`)
        if (got.length === 2) resume = pause()
      },
    })
    await until(() => resume !== undefined, 'the pause')
    const paused = consumer.paused().map(({ partitions }) => partitions)
    const before = [...got]
    resume?.()
    await until(() => got.length >= 4, 'the rest')
    const after = consumer.paused()
    await consumer.disconnect()
    return { before, got, paused, after }
  })
  expect(seen).toEqual({
    before: ['v0', 'v1'],
    got: ['v0', 'v1', 'v2', 'v3'],
    paused: [[0]],
    after: [],
  })
})

test('applies fromBeginning separately for each subscribe() call', async () => {
  const seen = await same('beginnings', 1, async (library, topic) => {
    const fresh = await newTopic(`${topic}-fresh`, 1)
    for (const each of [topic, fresh]) await fill(library, each, 2)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.subscribe({ topics: [fresh] })
    const old: string[] = []
    const news: string[] = []
    await consumer.run({
      eachMessage: async ({ topic: from, message }) => {
        const of = from === topic ? old : news
        of.push(message.offset)
      },
    })
    // KafkaJS looks up the end offset some time after `run`, so keep producing until a message
    // arrives.
    await eventually(async () => {
      await fill(library, fresh, 1)
      return news.length > 0 ? true : undefined
    }, 'a new message')
    await until(() => old.length >= 2, 'the existing messages')
    await consumer.disconnect()
    return { old, isFromEnd: Number(news[0]) >= 2 }
  })
  expect(seen).toEqual({ old: ['0', '1'], isFromEnd: true })
})

test('crashes if a handler always throws, and lets restartOnFailure decide on a restart', async () => {
  const crash = await same('crash', 1, async (library, topic) => {
    await fill(library, topic, 1)
    const asked: string[] = []
    const consumer = kafkaOf(library).consumer({
      groupId: topic,
      maxWaitTimeInMs,
      retry: {
        retries: 2,
        initialRetryTime: 20,
        restartOnFailure: async error => {
          asked.push(error.name)
          return false
        },
      },
    })
    const crashes: unknown[] = []
    consumer.on(consumer.events.CRASH, ({ type, payload }) => {
      const { error, groupId, restart } = payload
      crashes.push({ type, name: error.name, isOwn: groupId === topic, restart })
    })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    let calls = 0
    await consumer.run({
      eachMessage: async () => {
        calls += 1
        throw new Error('broken')
      },
    })
    await until(() => crashes.length > 0, 'the crash')
    await consumer.disconnect()
    return { crashes, asked, calls }
  })
  expect(crash.asked).toEqual(['KafkaJSNumberOfRetriesExceeded'])
})

test('restarts automatically after a crash, and can be run again after stop()', async () => {
  const seen = await same('again', 1, async (library, topic) => {
    await fill(library, topic, 2)
    const consumer = kafkaOf(library).consumer({
      groupId: topic,
      maxWaitTimeInMs,
      retry: { retries: 1, initialRetryTime: 200 },
    })
    const restarts: boolean[] = []
    consumer.on(consumer.events.CRASH, ({ payload }) => restarts.push(payload.restart))
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    let failures = 3
    const first: string[] = []
    await consumer.run({
      eachMessage: async ({ message }) => {
        failures -= 1
        if (failures >= 0) throw new Error('broken')
        first.push(`${message.value}`)
      },
    })
    await until(() => first.length >= 2, 'the messages')
    await consumer.stop()
    await fill(library, topic, 1)
    const second: string[] = []
    await consumer.run({
      eachMessage: async ({ message }) => {
        second.push(`${message.value}@${message.offset}`)
      },
    })
    await until(() => second.length >= 1, 'a message produced in the meantime')
    await consumer.disconnect()
    return { restarts, first, second }
  })
  expect(seen).toEqual({ restarts: [true], first: ['v0', 'v1'], second: ['v0@2'] })
})

test('seek() and pause() may be called before run() has resolved', async () => {
  const seen = await same('at-once', 1, async (library, topic) => {
    await fill(library, topic, 4)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const got: string[] = []
    const running = consumer.run({
      autoCommit: false,
      eachMessage: async ({ message }) => {
        got.push(message.offset)
      },
    })
    consumer.seek({ topic, partition: 0, offset: '2' })
    consumer.pause([{ topic }])
    await running
    const before = [...got]
    consumer.resume([{ topic }])
    await until(() => got.length >= 2, 'two messages')
    await consumer.disconnect()
    return { before, got }
  })
  expect(seen).toEqual({ before: [], got: ['2', '3'] })
})

test('redelivers a message after resume() if its handler paused the topic and threw', async () => {
  const seen = await same('busy', 1, async (library, topic) => {
    await fill(library, topic, 3)
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const got: string[] = []
    await consumer.run({
      eachMessage: async ({ message }) => {
        got.push(message.offset)
        if (got.length !== 2) return
        consumer.pause([{ topic }])
        setTimeout(() => consumer.resume([{ topic }]), 100)
        throw new Error('too many requests')
      },
    })
    await until(() => got.length >= 4, 'the rest')
    await consumer.disconnect()
    return got
  })
  expect(seen).toEqual(['0', '1', '1', '2'])
})

test('heartbeat() in a long batch rejects with REBALANCE_IN_PROGRESS', async () => {
  const heard = await same('long', 2, async (library, topic) => {
    await fill(library, topic, 2)
    const member = () => {
      const options = { groupId: topic, maxWaitTimeInMs, heartbeatInterval: 50 }
      return kafkaOf(library).consumer(options)
    }
    const [first, second] = [member(), member()]
    const errors: string[] = []
    const atWork = Promise.withResolvers<void>()
    for (const consumer of [first, second]) {
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
    }
    await first.run({
      eachBatch: async ({ heartbeat }) => {
        atWork.resolve()
        while (errors.length === 0) {
          await new Promise(resolve => setTimeout(resolve, 60))
          await heartbeat().catch((error: theirs.KafkaJSProtocolError) => {
            errors.push(error.type)
            throw error
          })
        }
      },
    })
    await atWork.promise
    await second.run({ eachMessage: async () => {} })
    await until(() => errors.length > 0, 'the error')
    await Promise.all([first.disconnect(), second.disconnect()])
    return errors
  })
  expect(heard).toEqual(['REBALANCE_IN_PROGRESS'])
})

test('subscribe() rejects an unknown topic, and a member without topics is assigned none', async () => {
  const result = await same('none', 1, async (library, topic) => {
    const options = { groupId: topic, maxWaitTimeInMs, allowAutoTopicCreation: false }
    const choosy = kafkaOf(library).consumer(options)
    await choosy.connect()
    const refused = await choosy.subscribe({ topic: `${topic}-missing` }).then(
      () => undefined,
      (error: theirs.KafkaJSProtocolError) => [error.name, error.type],
    )
    await choosy.disconnect()
    const idle = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    const joined = new Promise<theirs.ConsumerGroupJoinEvent>(resolve => {
      idle.on(idle.events.GROUP_JOIN, resolve)
    })
    await idle.connect()
    await idle.run({ eachMessage: async () => {} })
    const { memberAssignment } = (await joined).payload
    await idle.disconnect()
    return { refused, memberAssignment }
  })
  expect(result).toEqual({
    refused: ['KafkaJSProtocolError', 'UNKNOWN_TOPIC_OR_PARTITION'],
    memberAssignment: {},
  })
})

test('restartOnFailure may disconnect the consumer that crashed', async () => {
  const result = await same('farewell', 1, async (library, topic) => {
    await fill(library, topic, 1)
    const farewell = Promise.withResolvers<string>()
    const consumer: theirs.Consumer = kafkaOf(library).consumer({
      groupId: topic,
      maxWaitTimeInMs,
      retry: {
        retries: 0,
        restartOnFailure: async () => {
          await consumer.disconnect()
          farewell.resolve('disconnected')
          return false
        },
      },
    })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async () => {
        throw new Error('broken')
      },
    })
    return farewell.promise
  })
  expect(result).toBe('disconnected')
}, 30_000)

test('a member describes its group', async () => {
  const group = await same('describe', 1, async (library, topic) => {
    const consumer = kafkaOf(library).consumer({ groupId: topic, maxWaitTimeInMs })
    await consumer.connect()
    await consumer.subscribe({ topic })
    await consumer.run({ eachMessage: async () => {} })
    const group = await eventually(async () => {
      const found = await consumer.describeGroup()
      return found.state === 'Stable' ? found : undefined
    }, 'a stable group')
    await consumer.disconnect()
    const { members, protocol, protocolType } = group
    return { members: members.map(({ clientId }) => clientId), protocol, protocolType }
  })
  expect(group).toEqual({
    members: ['program'],
    protocol: 'RoundRobinAssigner',
    protocolType: 'consumer',
  })
})
