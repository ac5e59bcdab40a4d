// The application's pino logger receives the logs of clusters and clients.

import { startCluster } from '@klamm/cluster'
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { startInMode } from '../test-cluster.ts'

function recorded(level: string) {
  const entries: Record<string, unknown>[] = []
  const root = pino({ level, base: null }, { write: line => entries.push(JSON.parse(line)) })
  return { entries, logger: root.child({ app: 'shop' }) }
}

test.each(['inline', 'worker', 'process'] as const)(
  "brokers in mode %s log at the logger's level, with its bindings",
  async mode => {
    const { entries, logger } = recorded('info')
    await using cluster = await startInMode({ mode, zones: 1, logger })
    await cluster.ready()
    expect(entries.find(({ msg }) => msg === 'registered')).toEqual({
      level: 30,
      time: expect.any(Number),
      app: 'shop',
      broker: 1,
      brokerEpoch: expect.any(Number),
      msg: 'registered',
    })
  },
)

test('a client calls pino with (fields, message), and other loggers with (message, fields)', async () => {
  await using cluster = await startCluster({ mode: 'inline', zones: 1, logLevel: 'silent' })
  await cluster
    .client()
    .producer()
    .send({ topic: 't', messages: [{ value: 'a' }] })
  const { entries, logger: ofPino } = recorded('warn')
  const calls: unknown[][] = []
  const warn = (...args: unknown[]): void => void calls.push(args)
  // This logger is not pino but has two of pino's members, like log4js or winston with custom
  // levels.
  const likePino = { fatal() {}, level: 'warn' }
  const other = { ...likePino, debug() {}, info() {}, warn, error() {}, child: () => other }
  const error = new Error('out of lamps')
  for (const logger of [ofPino, other]) {
    const options = { topics: ['t'], partitions: 'all', fromBeginning: true } as const
    const consumer = cluster
      .client({ logger })
      .consumer({ ...options, restart: { maxRestarts: 1 } })
    await expect(consumer.run({ eachMessage: () => Promise.reject(error) })).rejects.toThrow()
  }
  const msg = 'a handler threw; retrying after a backoff'
  expect(calls[0]).toMatchObject([msg, { topic: 't', error }])
  expect(entries[0]).toMatchObject({ app: 'shop', msg, error: { message: 'out of lamps' } })
})

test.for(['fields', 'message'])('one logger with the %s first serves every entry', async first => {
  const messages: unknown[] = []
  const log =
    first === 'fields'
      ? (_fields: object, message: string) => messages.push(message)
      : (message: string, _fields: object) => messages.push(message)
  const messageFirst = first === 'message'
  const logger = { messageFirst, level: 'info', debug: log, info: log, warn: log, error: log }
  await using cluster = await startCluster({ mode: 'inline', zones: 1, logger })
  const kafka = cluster.client({ logger })
  await kafka.producer().send({ topic: 't', messages: [{ value: 'a' }] })
  const options = { topics: ['t'], partitions: 'all', fromBeginning: true } as const
  const consumer = kafka.consumer({ ...options, restart: { maxRestarts: 0 } })
  await expect(consumer.run({ eachMessage: () => Promise.reject(new Error()) })).rejects.toThrow()
  expect(messages).toContain('registered')
  expect(messages).toContain('the consumer stopped after a fatal error')
})
