// Tests the explanations of violations, and the classification of client errors.

import { KafkaError } from '@klamm/client'
import kafkajs from 'kafkajs'
import { expect, test } from 'vitest'
import { outcomeOf } from './outcome.ts'
import { ended, read, send, stored } from './testing.ts'
import { verdictOf } from './verdict.ts'

test('the explanation of a finding lists only the operations involved', async () => {
  const history = [
    ...stored(3),
    send('b', 1, 3, 2),
    ended('info', 'b', 1),
    read('r', 0, 0, 3),
    read('s', 0, 0),
    read('s', 2, 2),
  ]
  const { explanations } = await verdictOf(() => history)
  expect(explanations).toEqual([
    [
      'poll-skip: p-0: s skips from 0 to 2; others read 1 at 1',
      '      0.000 s  a sends 0 to 2',
      '      0.000 s  a is acknowledged at 0',
      '      0.000 s  r reads 0 to 2 at 0 to 2',
      '      0.000 s  s reads 0 at 0',
      '      0.000 s  s reads 2 at 2',
    ].join('\n'),
  ])
})

test.each([
  ['fail', new KafkaError('TOPIC_AUTHORIZATION_FAILED', '')],
  ['fail', new KafkaError('ERR_SERIALIZATION', '', { cause: new TypeError() })],
  ['info', new KafkaError('ERR_DELIVERY_TIMEOUT', '')],
  ['info', new KafkaError('OUT_OF_ORDER_SEQUENCE_NUMBER', '')],
  [
    'info',
    new kafkajs.KafkaJSNumberOfRetriesExceeded(new Error('connect'), {
      retryCount: 1,
      retryTime: 1,
    }),
  ],
  ['info', 'not even an error'],
])('the outcome is %s for the error %s', (event, error) => {
  expect(outcomeOf(error)).toMatchObject({ event })
})
