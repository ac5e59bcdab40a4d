// Which values of environment variables get a warning.

import { expect, test } from 'vitest'
import { variableWarning } from './variable-warning.ts'

test.for([
  ['"s3cret"', 'quotes'],
  [" 's3cret' ", 'quotes'],
  ['\u201cs3cret\u201d', 'quotes'],
  ['"s3cret" # note', 'quotes'],
  ["'[{ password: s3cret }]'", 'quotes'],
  ['""', 'quotes'],
  ['s3cret # note', 'the # and the text after it'],
  ['~/s3cret', 'full path'],
  ['file://~/s3cret', 'full path'],
  ['$HOME/s3cret', 'expanded'],
  [`/data/\${s3cret}`, 'expanded'],
  ['$(POD_IP):9192', 'expanded'],
  ['%APPDATA%\\s3cret', 'expanded'],
  ['{{ .Values.s3cret }}', 'expanded'],
  ['undefined/s3cret', 'not set'],
  ['s3cret\r', 'carriage return'],
  ['s3cret\n', 'white space'],
  [' s3cret', 'white space'],
  ['s3cret\u00a0', 'white space'],
] as const)('the warning for %j names the cause and not the value', ([value, cause]) => {
  expect(variableWarning('NAME', value)).toMatch(new RegExp(`^NAME: .*${cause}`))
  expect(variableWarning('NAME', value)).not.toContain('s3cret')
})

test.for(['', 'zone-a', "it's", 'a#b', 'a, b', '[{ password: "a #b" }]\n', '  - a\n  - b\n'])(
  '%j gets no warning',
  value => expect(variableWarning('NAME', value)).toBeUndefined(),
)

test.for(['pa$WORD', '~pass', '/data/a~b', 'a%2Fb%2F'])('%j is taken literally', value => {
  expect(variableWarning('NAME', value)).toBeUndefined()
})
