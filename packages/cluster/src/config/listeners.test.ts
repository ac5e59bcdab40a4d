// What an operator is told about listeners that others can reach.

import { expect, test } from 'vitest'
import { checkedListeners, cleartextMechanisms } from './listeners.ts'

const mechanisms = 'SCRAM-SHA-512,PLAIN'

test.each([
  ['SASL_PLAINTEXT://10.0.0.1:0', mechanisms, ['PLAIN']],
  ['SASL_PLAINTEXT://10.0.0.1:0', 'SCRAM-SHA-512', []],
  ['SASL_SSL://10.0.0.1:0', mechanisms, []],
  ['SASL_PLAINTEXT://127.0.0.1:0', mechanisms, []],
])('on %s by %s, %j can be read on the network', (listeners, enabled, readable) => {
  const config = new Map([
    ['listeners', listeners],
    ['sasl.enabled.mechanisms', enabled],
  ])
  const [plan] = checkedListeners(config, false)
  expect(plan && cleartextMechanisms(plan, config)).toEqual(readable)
})
