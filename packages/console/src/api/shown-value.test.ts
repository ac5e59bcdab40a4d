import { expect, test } from 'vitest'
import { shownValue } from './shown-value.ts'

test.each([
  ['{"a":[["x"]],"klamm.types":[["Set","a",0]]}', '{"a":[["x"]]}', 'a.0: Set'],
  ['{"klamm.value":"12","klamm.types":[["bigint"]]}', '"12"', 'bigint'],
])('%s is shown apart from its types', (stored, text, types) => {
  expect(shownValue(stored)).toEqual({ text, types })
})

test.each([
  '{"id":9007199254740993,"klamm.types":[]}',
  '{"klamm.types":7}',
  '{"inner":{"klamm.types":[]}}',
  '{"a":1,"klamm.types":[["Da',
])('%s is shown unchanged', text => {
  expect(shownValue(text)).toEqual({ text })
})
