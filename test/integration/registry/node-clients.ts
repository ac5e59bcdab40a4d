// The JavaScript clients of a schema registry, each used as its documentation shows.

import type { Buffer } from 'node:buffer'
import { realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Kafka } from '@klamm/client'
import { avro, jsonSchema, protobuf, SchemaRegistry } from '@klamm/client/schema-registry'
import { ConfluentSchemaRegistry, Consumer, Producer } from '@platformatic/kafka'
import { tool } from '../package/installed.ts'
import { type RegistryClient, type Shape, type Site, schemaText, type Value } from './client.ts'

const serdes = { AVRO: avro, JSON: jsonSchema, PROTOBUF: protobuf }

export function klamm({ url, brokers }: Site): RegistryClient {
  return {
    name: 'klamm',
    indexes: { writes: true, reads: [true, false] },
    async write(type, topic, shape, value) {
      const serde = serdes[type](new SchemaRegistry({ url }), { schema: schemaText(type, shape) })
      await using producer = new Kafka({ brokers }).producer({ value: serde })
      return await producer.enqueue({ topic, value })
    },
    async read(type, topic, count) {
      const value = serdes[type](new SchemaRegistry({ url }))
      const options = { topics: [topic], partitions: 'all', fromBeginning: true } as const
      await using consumer = new Kafka({ brokers }).consumer({ ...options, value })
      const values: unknown[] = []
      for await (const message of consumer.messages()) {
        if (values.push(message.value) === count) break
      }
      return values
    },
  }
}

/** It cannot register a schema, so it is given the id. */
export function platformatic({ url, brokers }: Site): RegistryClient {
  const options = () => ({
    clientId: 'platformatic',
    bootstrapBrokers: brokers,
    registry: new ConfluentSchemaRegistry<string, Value, string, string>({
      url,
      protobufTypeMapper: () => 'shop.Order',
    }),
  })
  return {
    name: 'platformatic',
    indexes: { writes: false, reads: [false] },
    async write(schemaType, topic, shape, value) {
      const schema = { schemaType, schema: schemaText(schemaType, shape) }
      const id = await new SchemaRegistry({ url }).register(`${topic}-value`, schema)
      const producer = new Producer(options())
      const messages = [{ topic, value, metadata: { schemas: { value: id } } }]
      return await producer.send({ messages }).finally(() => producer.close())
    },
    async read(_type, topic, count) {
      const consumer = new Consumer({ ...options(), groupId: topic })
      const values: unknown[] = []
      try {
        const from = { mode: 'earliest', maxWaitTime: 100 } as const
        for await (const { value } of await consumer.consume({ ...from, topics: [topic] })) {
          if (values.push({ ...value }) === count) break
        }
      } finally {
        await consumer.close(true)
      }
      return values
    },
  }
}

/** The next two libraries only turn values into bytes, which Klamm's client then carries. */
function carrier({ brokers }: Site) {
  const kafka = new Kafka({ brokers })
  return {
    async write(topic: string, value: Buffer): Promise<unknown> {
      await using producer = kafka.producer()
      return await producer.enqueue({ topic, value })
    },
    async read(topic: string, count: number, decode: (bytes: Buffer) => Promise<object>) {
      const options = { topics: [topic], partitions: 'all', fromBeginning: true } as const
      await using consumer = kafka.consumer(options)
      const values: unknown[] = []
      for await (const { value } of consumer.messages()) {
        const { $typeName: _, ...fields } = (await decode(value as Buffer)) as Value
        if (values.push(fields) === count) break
      }
      return values
    },
  }
}

async function requireOf(name: string, version: string): Promise<NodeJS.Require> {
  return createRequire(join(realpathSync(await tool(name, version)), 'package.json'))
}

export async function kafkajs(site: Site): Promise<RegistryClient> {
  const library = (await requireOf('@kafkajs/confluent-schema-registry', '4.1.0'))('./')
  const open = () => new library.SchemaRegistry({ host: site.url })
  const records = carrier(site)
  return {
    name: 'kafkajs',
    indexes: { writes: false, reads: [true, false] },
    async write(type, topic, shape, value) {
      const registry = open()
      const schema = { type, schema: schemaText(type, shape) }
      const { id } = await registry.register(schema, { subject: `${topic}-value` })
      return await records.write(topic, await registry.encode(id, value))
    },
    read(_type, topic, count) {
      const registry = open()
      return records.read(topic, count, bytes => registry.decode(bytes))
    },
  }
}

export async function confluent(site: Site): Promise<RegistryClient> {
  const load = await requireOf('@confluentinc/schemaregistry', '1.10.1')
  const library = load('./')
  const buf = load('@bufbuild/protobuf')
  const { FileDescriptorProtoSchema } = load('@bufbuild/protobuf/wkt')
  const names = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }
  const open = () => new library.SchemaRegistryClient({ baseURLs: [site.url] })
  const records = carrier(site)
  return {
    name: 'confluent',
    indexes: { writes: true, reads: [true] },
    async write(schemaType, topic, shape, value) {
      const client = open()
      const serialize = async (options: object, message: unknown): Promise<unknown> => {
        const Serializer = library[`${names[schemaType]}Serializer`]
        const serializer = new Serializer(client, library.SerdeType.VALUE, options)
        return await records.write(topic, await serializer.serialize(topic, message))
      }
      if (schemaType !== 'PROTOBUF') {
        const schema = { schemaType, schema: schemaText(schemaType, shape) }
        const useSchemaId = await client.register(`${topic}-value`, schema)
        return await serialize({ useSchemaId }, value)
      }
      const file = buf.create(FileDescriptorProtoSchema, descriptorOf(shape))
      const order = buf.createFileRegistry(file, () => undefined).getMessage('shop.Order')
      const registry = buf.createMutableRegistry(order)
      return await serialize({ autoRegisterSchemas: true, registry }, buf.create(order, value))
    },
    read(type, topic, count) {
      const Deserializer = library[`${names[type]}Deserializer`]
      const deserializer = new Deserializer(open(), library.SerdeType.VALUE, {})
      return records.read(topic, count, bytes => deserializer.deserialize(topic, bytes))
    },
  }
}

/** What `protoc` would generate, which Confluent's serializers register instead of the text. */
function descriptorOf({ idType, fields }: Shape): object {
  const [int32, string] = [5, 9]
  const field = ['id', ...fields].map((name, i) => {
    const type = i === 0 && idType === 'int' ? int32 : string
    return { name, jsonName: name, number: i + 1, label: 1, type }
  })
  const messageType = [{ name: 'Order', field }]
  return { name: 'order.proto', package: 'shop', syntax: 'proto3', messageType }
}
