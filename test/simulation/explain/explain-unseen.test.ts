// Explain does not call a group, queue or topic healthy when the trouble leaves no lag to measure:
// there is no committed offset, the jobs wait in a back-off, or the topic's consumers are gone.

import { KafkaError } from '@klamm/client'
import { describe } from 'vitest'
import { explain } from '../../../packages/inspect/src/explain/explain.ts'
import { failOn, inEach, records, useScenarios } from './explain-scenes.ts'

const scenario = useScenarios()

const commitAtStart = (name: string) => ({
  groupId: name,
  topic: name,
  partitions: [{ partition: 0, offset: 0 }],
})

describe('a group', () => {
  scenario(
    'is stuck at the first record of one partition',
    'first',
    ['problem no_committed_offset', 'no committed offset in first-1', '--partition 1'],
    async s => {
      await s.topic(2, [{ partition: 1, value: 'bad' }])
      s.produceEachSecond(() => inEach(2, 1))
      // Like KafkaJS, this consumer commits only what it has processed: a seek replaces its start.
      const consumer = s.kafka.consumer({ groupId: s.name, topics: [s.name], autoCommit: false })
      for (const partition of [0, 1]) consumer.seek({ topic: s.name, partition, offset: 'end' })
      void consumer.run({
        eachMessage: async ({ topic, partition, offset }) => {
          if (partition === 0) await consumer.commit([{ topic, partition, offset: offset + 1 }])
        },
      })
      return s.explain('group')
    },
  )

  scenario(
    'without members has records only in a partition without an offset',
    'half',
    ['problem no_members, warning no_committed_offset', 'up to 900 records'],
    async s => {
      await s.topic(2, records(900, { partition: 1 }))
      await s.kafka.admin().setOffsets(commitAtStart(s.name))
      return s.explain('group')
    },
  )

  scenario(
    'never commits',
    'never',
    ['warning no_committed_offset', 'it never commits'],
    async s => {
      await s.topic(1)
      s.produceEachSecond(() => records(1))
      s.consume(undefined, { autoCommit: false })
      return s.explain('group')
    },
  )
})

describe('a topic', () => {
  scenario(
    'grows while its only group has no members',
    'unread',
    ['problem no_members', 'Group unread has no members', 'lag grew by'],
    async s => {
      await s.topic(1)
      await s.kafka.admin().setOffsets(commitAtStart(s.name))
      s.produceEachSecond(() => records(1))
      return s.explain('topic')
    },
  )

  scenario(
    'has an abandoned group beside a working one',
    'mixed',
    ['warning no_members', 'Group old'],
    async s => {
      await s.topic(1)
      await s.kafka.admin().setOffsets({ ...commitAtStart(s.name), groupId: 'old' })
      s.produceEachSecond(() => records(1))
      s.consume()
      return s.explain('topic')
    },
  )

  scenario(
    'has a group that keeps up',
    'read',
    ['ok healthy', 'Group read has a lag of'],
    async s => {
      await s.topic(1)
      s.produceEachSecond(() => records(1))
      s.consume()
      return s.explain('topic')
    },
  )

  scenario(
    'holds the jobs of a queue without workers',
    'jobs',
    ['problem no_members', 'Queue jobs'],
    async s => {
      const queue = await s.kafka.queue(s.name)
      s.every(1_000, () => queue.add('job', {}))
      return s.explain('topic')
    },
  )
})

describe('a queue', () => {
  const fail = failOn('bad')

  for (const [kind, delay, ordered] of [
    ['queue', 120_000, false],
    ['queue', 120_000, true],
    ['queue', 50_000, false],
  ] as const) {
    scenario(
      `fails every job with a back-off of ${delay} ms, ordered: ${ordered}, explained as a ${kind}`,
      `failing-${kind}-${delay}-${ordered}`,
      ['problem failing_record', 'none succeeded', /The last error, \d+ m?s ago: cannot parse/],
      async s => {
        const queue = await s.kafka.queue<string>(s.name, {
          attempts: 10,
          ordered,
          backoff: { type: 'fixed', delay },
        })
        queue.worker(({ data }) => fail(data))
        await queue.add('job', 'good')
        await s.sleep(5_000)
        s.every(1_000, () => queue.add('job', 'bad'))
        return s.explain(kind)
      },
    )
  }

  scenario(
    'has one failed job among successes',
    'mostly',
    ['warning failing_record', '1 failed attempt: cannot parse'],
    async s => {
      const queue = await s.kafka.queue<string>(s.name, {
        backoff: { type: 'fixed', delay: 120_000 },
      })
      queue.worker(({ data }) => fail(data))
      s.every(1_000, i => queue.add('job', i === 3 ? 'bad' : 'good'))
      return s.explain('queue')
    },
  )
})

describe('late calls', () => {
  const cases = [
    ['the first call is late', 1_000, 0],
    ['the first sample is late', 1_000, 0, 'ListOffsets'],
    ['the last sample is late', 10_000, 9_900, 'ListOffsets'],
  ] as const
  for (const [i, [title, windowMs, afterMs, api]] of cases.entries()) {
    scenario(`change nothing if ${title}`, `late-${i}`, ['ok healthy'], async s => {
      await s.topic(1, records(1))
      s.consume()
      await s.sleep(12_000)
      const core = s.kafka.core()
      const { clock } = core.env
      const request = core.brokers.request.bind(core.brokers)
      const fromMs = clock.monotonicMs() + afterMs
      let isPending = true
      core.brokers.request = async (target, schema, body, options) => {
        if (isPending && clock.monotonicMs() >= fromMs && schema.name === (api ?? schema.name)) {
          isPending = false
          await s.sleep(5_000)
          throw new KafkaError('ERR_REQUEST_TIMEOUT', 'the call is late')
        }
        return await request(target, schema, body, options)
      }
      return explain(core, { kind: 'group', name: s.name, windowMs })
    })
  }
})
