// A typo among the options for TLS is an error, because it may leave a connection unverified.

import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { Kafka as KafkaJs } from '../../../packages/library/src/kafkajs.ts'
import { SchemaRegistry } from '../../../packages/library/src/schema-registry.ts'
import { freePorts } from '../free-ports.ts'

const brokers = [`127.0.0.1:${await freePorts(1)}`]
const calls: Record<string, (ssl: object) => unknown> = {
  Kafka: ssl => new Kafka({ brokers, ssl }),
  SchemaRegistry: ssl => new SchemaRegistry({ url: `https://${brokers[0]}`, ssl }),
}

test.each(Object.entries(calls))('%s refuses a typo in ssl, and no option of Node', (_, call) => {
  expect(() => call({ rejectUnauthorised: true })).toThrow(
    'rejectUnauthorised is not an option of ssl; did you mean rejectUnauthorized?',
  )
  expect(() => call({ cas: [] })).toThrow('did you mean ca?')
  expect(() => call({ caFile: 'ca.pem' })).toThrow("pass the file's contents")
  call({ ca: [], servername: 'a', family: 4, keepAlive: true, highWaterMark: 1, cas: undefined })
})

test('klamm/kafkajs refuses a typo in ssl', async () => {
  const kafka = new KafkaJs({ brokers, ssl: { cas: [] } as object, retry: { retries: 0 } })
  await expect(kafka.admin().connect()).rejects.toThrow('did you mean ca?')
})

test('a broker refuses a typo in peers.tls', async () => {
  const tls = { keystore: 'a.pem', truststore: 'b.pem', keyPasword: 'c' }
  const options = { env: {}, dataDirectory: temporaryDirectory(), peers: { tls } }
  await expect(startBroker(options)).rejects.toThrow(/keyPasword.*keyPassword/)
})
