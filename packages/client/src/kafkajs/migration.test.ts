// What programs and their tools rely on beyond KafkaJS's declared API.

import { SpanStatusCode } from '@opentelemetry/api'
import { expect, test } from 'vitest'
import { ConsumerBench } from '../consumer/testing/consumer-bench.ts'
import { Sdk } from '../opentelemetry/testing/sdk.ts'
import { Kafka, logLevel } from './index.ts'

function kafkaOf({ cluster }: ConsumerBench, warnings: string[] = [], more: object = {}): Kafka {
  return new Kafka({
    brokers: cluster.bootstrap,
    env: cluster.env,
    logLevel: logLevel.WARN,
    logCreator: () => entry => void warnings.push(entry.log.message),
    ...more,
  })
}

test('methods work when they are detached, copied or called through a proxy', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const kafka = kafkaOf(bench)
  const { connect, send, disconnect } = kafka.producer()
  const consumer = Object.assign({}, kafka.consumer({ groupId: 'g' }))
  const admin = new Proxy(kafka.admin(), {})
  await cluster.settle(Promise.all([connect(), admin.connect()]))
  await cluster.settle(send({ topic: 't', messages: [{ value: 'a' }] }))
  expect(await cluster.settle(admin.listTopics())).toContain('t')
  await cluster.settle(consumer.subscribe({ topic: 't', fromBeginning: true }))
  const seen: string[] = []
  await cluster.settle(consumer.run({ eachMessage: async m => void seen.push(m.message.offset) }))
  await cluster.until(() => seen.length === 1)
  await cluster.settle(Promise.all([disconnect(), consumer.disconnect(), admin.disconnect()]))
})

test('each message of a batch has a span in the trace of its send', async () => {
  using sdk = new Sdk()
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const producer = kafkaOf(bench).producer()
  await cluster.settle(producer.connect())
  for (const value of 'abc')
    await cluster.settle(producer.send({ topic: 't', messages: [{ value }] }))
  const consumer = kafkaOf(bench).consumer({ groupId: 'g' })
  await cluster.settle(consumer.subscribe({ topic: 't', fromBeginning: true }))
  let calls = 0
  const eachMessage = async (): Promise<void> => {
    sdk.tracer.startSpan('query').end()
    if (++calls === 3) throw new Error('once')
  }
  await cluster.settle(consumer.run({ eachMessage }))
  await cluster.until(() => calls === 4)
  await cluster.settle(Promise.all([producer.disconnect(), consumer.disconnect()]))
  const named = (name: string) => sdk.spans.filter(span => span.name === name)
  const ids = (name: string) => named(name).map(span => span.spanContext().spanId)
  const parents = (name: string) => named(name).map(span => span.parentSpanContext?.spanId)
  expect(parents('process t')).toEqual([...ids('send t'), ids('send t')[2]])
  expect(parents('query')).toEqual(ids('process t'))
  expect(named('process t')[2]?.status.code).toBe(SpanStatusCode.ERROR)
})

test('an option that KafkaJS does not document for a call is refused', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const warnings: string[] = []
  expect(() => kafkaOf(bench, warnings, { clientID: 'shop' })).toThrow('did you mean clientId?')
  const kafka = kafkaOf(bench, warnings, { authenticationTimeout: 1, unset: undefined })
  const options = { groupId: 'g', autoCommit: false }
  expect(() => kafka.consumer(options)).toThrow('of consumer(); pass it to run()')
  const consumer = kafka.consumer({ groupId: 'g', retry: { factor: 0.1 }, maxInFlightRequests: 1 })
  const run = { eachMessage: async () => {}, eachBatch: async () => {} }
  await expect(consumer.run({ ...run, ...{ fromBeginning: true } })).rejects.toMatchObject({
    name: 'KafkaJSNonRetriableError',
    message: 'fromBeginning is not an option of run(); pass it to subscribe()',
  })
  await bench.cluster.settle(consumer.run(run))
  await bench.cluster.settle(consumer.disconnect())
  expect(warnings).toEqual(['run() ignores eachBatch, because it also has eachMessage'])
})

test('a boolean option may have any type, as in KafkaJS', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const admin = kafkaOf(bench).admin()
  await cluster.settle(admin.connect())
  const lenient = { validateOnly: 1 as never, waitForLeaders: null as never }
  expect(await cluster.settle(admin.createTopics({ topics: [], ...lenient }))).toBe(true)
  const request = { topicPartitions: [], validateOnly: lenient.validateOnly }
  expect(await cluster.settle(admin.createPartitions(request))).toBe(true)
  await cluster.settle(admin.disconnect())
})
