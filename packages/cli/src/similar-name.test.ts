// A suggestion is made for a typing error, and not for an unrelated name.

import { expect, test } from 'vitest'
import { suggestion } from './similar-name.ts'

test.each([
  ['ordres', ' (did you mean orders?)'],
  ['ORDER', ' (did you mean orders?)'],
  ['lgo', ' (did you mean log?)'],
  ['payments', ''],
  ['b', ''],
  ['orders', ''],
])('the suggestion for %s is %j', (topic, expected) => {
  expect(suggestion(topic, ['orders', 'log', 'a'])).toBe(expected)
  expect(suggestion(topic, [])).toBe('')
})
