// Which uses of the API compile: each `@ts-expect-error` marks a mistake that must be a type error.
// The functions are type-checked but never called.

import type { Buffer } from 'node:buffer'
import * as v from 'valibot'
import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import {
  bytes,
  type Consumer,
  type ConsumerOptions,
  int64,
  json,
  Kafka,
  KafkaError,
  type KafkaErrorCode,
  type Message,
  type Producer,
  type ProducerMessage,
  type RawData,
  type RecordMetadata,
  type Serde,
  string,
} from './index.ts'

interface Order {
  readonly id: number
}

const kafka = new Kafka({ brokers: 'localhost:9092' })

test('without serializers, producers accept strings or bytes and consumers get Buffers', () => {
  expectTypeOf(() => kafka.producer()).returns.toEqualTypeOf<Producer<RawData, RawData>>()
  expectTypeOf(() => kafka.consumer({ groupId: 'g', topics: ['t'] })).returns.toEqualTypeOf<
    Consumer<Buffer, Buffer>
  >()
  expectTypeOf<Message['value']>().toEqualTypeOf<Buffer | null>()
})

test('serializers determine the types of keys and values', () => {
  const producer = () => kafka.producer({ key: int64(), value: json<Order>() })
  expectTypeOf(producer).returns.toEqualTypeOf<Producer<number, Order>>()
  type One = ProducerMessage<number, Order>
  expectTypeOf<{ key: number; value: Order }>().toExtend<One>()
  expectTypeOf<{ value: null; headers: { a: string[]; b: Uint8Array } }>().toExtend<One>()
  expectTypeOf<{ value: Order; headers: Map<string, string> }>().toExtend<One>()
  expectTypeOf<{ key: string; value: Order }>().not.toExtend<One>()
  expectTypeOf<{ key: number; value: { id: string } }>().not.toExtend<One>()
  // A missing value is a type error: a tombstone requires an explicit null.
  expectTypeOf<{ key: number }>().not.toExtend<One>()
  expectTypeOf<{ key: number; value: undefined }>().not.toExtend<One>()
})

test('producers use a schema’s input type, and consumers use its output type', () => {
  const ofZod = z.object({
    at: z.string().transform(text => text.length),
    note: z.string().default(''),
  })
  const ofValibot = v.object({
    at: v.pipe(
      v.string(),
      v.transform(text => text.length),
    ),
  })
  type In = { at: string; note?: string | undefined }
  expectTypeOf(json(ofZod)).toEqualTypeOf<Serde<In, { at: number; note: string }>>()
  expectTypeOf(json(ofValibot)).toEqualTypeOf<Serde<{ at: string }, { at: number }>>()
  expectTypeOf(() => kafka.producer({ value: json(ofZod) })).returns.toEqualTypeOf<
    Producer<RawData, In>
  >()
  const consumer = () => kafka.consumer({ groupId: 'g', topics: ['t'], value: json(ofValibot) })
  expectTypeOf(consumer).returns.toEqualTypeOf<Consumer<Buffer, { at: number }>>()
})

test('send() and enqueue() resolve to RecordMetadata, and offsets are numbers', () => {
  type Send = Producer<string, Order>['send']
  expectTypeOf<Send>().returns.resolves.toEqualTypeOf<RecordMetadata[]>()
  expectTypeOf<Producer['enqueue']>().returns.resolves.toEqualTypeOf<RecordMetadata>()
  expectTypeOf<RecordMetadata['offset']>().toEqualTypeOf<number>()
  expectTypeOf<Message['offset']>().toEqualTypeOf<number>()
})

test('handlers and iterators use the consumer’s key and value types', () => {
  type Orders = Consumer<string, Order>
  expectTypeOf<Orders['messages']>().returns.toExtend<AsyncIterable<Message<string, Order>>>()
  const compiled = (consumer: Orders) =>
    consumer.run({
      eachMessage({ key, value }, { signal }) {
        expectTypeOf(key).toEqualTypeOf<string | null>()
        expectTypeOf(value).toEqualTypeOf<Order | null>()
        expectTypeOf(signal).toEqualTypeOf<AbortSignal>()
        // @ts-expect-error: a tombstone has no id
        return value.id
      },
    })
  expectTypeOf(compiled).returns.resolves.toBeVoid()
})

test('KafkaError.is() narrows an unknown error, whose code is a union of the known codes', () => {
  const compiled = (error: unknown): KafkaErrorCode | undefined => {
    // @ts-expect-error: the type is still unknown
    if (error.code === 'ERR_CLOSED') return undefined
    if (!KafkaError.is(error)) return undefined
    expectTypeOf(error).toEqualTypeOf<KafkaError>()
    // @ts-expect-error: no such code
    if (error.code === 'ERR_TIMEOUT') return undefined
    return error.code === 'NOT_LEADER_OR_FOLLOWER' ? error.code : undefined
  }
  expectTypeOf(compiled).parameter(0).toBeUnknown()
})

test('invalid options do not compile', () => {
  const compiled = [
    // @ts-expect-error: brokers is required
    () => new Kafka({ clientId: 'shop' }),
    // @ts-expect-error: the option is named requestTimeoutMs
    () => new Kafka({ brokers: [], requestTimeout: 1 }),
    // @ts-expect-error: all, 1 or 0
    () => kafka.producer({ acks: 2 }),
    // @ts-expect-error: not a Kafka codec
    () => kafka.producer({ compression: 'brotli' }),
    // @ts-expect-error: not a partitioner
    () => kafka.producer({ partitioner: 'random' }),
    // @ts-expect-error: serializers are objects
    () => kafka.producer({ value: JSON.stringify }),
    // @ts-expect-error: a consumer requires options
    () => kafka.consumer(),
    // @ts-expect-error: not a valid assignor name
    () => kafka.consumer({ groupId: 'g', topics: ['t'], assignors: ['roundRobin'] }),
    // @ts-expect-error: the value must be an Order, not a string
    () => kafka.producer({ value: json<Order>() }).send({ topic: 't', messages: [{ value: '' }] }),
    // @ts-expect-error: one topic per call; use sendBatch for several
    () => kafka.producer().send({ topic: ['a', 'b'], messages: [] }),
  ]
  expectTypeOf(compiled).toBeArray()
  expectTypeOf<{ key: Serde<string>; value: Serde<Uint8Array> }>().toExtend<
    Partial<ConsumerOptions<string, Uint8Array>>
  >()
  expectTypeOf([string(), bytes()]).toBeArray()
})
