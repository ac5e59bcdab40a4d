import { encodeRequest, Produce } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Holdings } from './holdings.ts'
import { type KafkaContext, kafkaProtocol } from './kafka-protocol.ts'

test('Produce counts as refused below v3, although the brokers advertise it from v0', () => {
  const work = { refusals: new Set<string>(), namesOf: () => '' }
  const protocol = kafkaProtocol({ work, holdings: new Holdings() } as unknown as KafkaContext)
  const request = { transactionalId: null, acks: 1, timeoutMs: 1_000, topicData: [] }
  for (const version of [0, 2, 3])
    protocol.fromClient(Buffer.concat(encodeRequest(Produce, version, version, 'a', request)))
  expect([...work.refusals]).toEqual([
    'Produce v0, but the brokers need v3 to v13',
    'Produce v2, but the brokers need v3 to v13',
  ])
})
