// Compares the KafkaJS-compatible logger with KafkaJS's own.

import { nodeClock } from '@klamm/base/node'
import theirs from 'kafkajs'
import { afterEach, expect, test, vi } from 'vitest'
import * as ours from './index.ts'
import { createLogger, toKlammLogger } from './logger.ts'

afterEach(() => {
  vi.unstubAllEnvs()
})

const libraries: readonly Pick<typeof theirs, 'Kafka'>[] = [theirs, ours]

/** Returns the entries that each library passes to a `logCreator`, without their timestamps. */
function entries(use: (kafka: theirs.Kafka) => void): unknown[] {
  return libraries.map(library => {
    const written: unknown[] = []
    const logCreator = (created: number) => (entry: theirs.LogEntry) => {
      const { timestamp, ...log } = entry.log
      // KafkaJS's root logger has no namespace, although its types declare one.
      const { namespace = '' } = entry
      written.push([created, { ...entry, namespace, log }, /^\d{4}-\d\d-\d\dT.*Z$/.test(timestamp)])
    }
    use(new library.Kafka({ brokers: ['localhost:1'], logLevel: theirs.logLevel.INFO, logCreator }))
    return written
  })
}

test('entries have the same shape as in KafkaJS, for each namespace and level', () => {
  const [expected, actual] = entries(kafka => {
    kafka.logger().info('hello', { extra: 1 })
    kafka.logger().debug('too little')
    kafka.consumer({ groupId: 'g' }).logger().error('of the consumer')
    kafka.admin().logger().namespace('Deep').warn('deeper')
  })
  expect(actual).toEqual(expected)
  expect(actual).toHaveLength(3)
})

test('setLogLevel() applies to a logger and to the loggers derived from it', () => {
  const [, actual] = entries(kafka => {
    const [admin, consumer] = [kafka.admin().logger(), kafka.consumer({ groupId: 'g' }).logger()]
    admin.setLogLevel(theirs.logLevel.ERROR)
    admin.namespace('Deep').warn('not any more')
    consumer.warn('still')
    kafka.logger().setLogLevel(theirs.logLevel.NOTHING)
    consumer.error('neither')
    admin.error('by its own level')
  })
  const messages = (actual as [number, theirs.LogEntry][]).map(([, { log }]) => log.message)
  expect(messages).toEqual(['still', 'by its own level'])
})

test('KAFKAJS_LOG_LEVEL overrides the logLevel option', () => {
  vi.stubEnv('KAFKAJS_LOG_LEVEL', 'debug')
  const [expected, actual] = entries(kafka => kafka.logger().debug('now'))
  expect(actual).toEqual(expected)
  expect(actual).toHaveLength(1)
})

test('errors in Klamm’s own entries are logged as their message, so JSON shows them', () => {
  const written: ours.LogEntry[] = []
  const logCreator = () => (entry: ours.LogEntry) => void written.push(entry)
  const logger = createLogger({ clock: nodeClock, level: ours.logLevel.INFO, logCreator })
  toKlammLogger(logger)
    .child({ groupId: 'g' })
    .warn('lost', { error: new Error('why') })
  expect(written[0]?.log).toMatchObject({ message: 'lost', groupId: 'g', error: 'why' })
})
