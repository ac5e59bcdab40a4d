// Tests which `#private` members the release build rewrites as ordinary properties.

import { expect, test } from 'vitest'
import { withPlainMembers } from './plain-members.ts'

const busy = 'packages/broker/src/storage/any.ts'

test('renames private fields, methods and accessors, but not text that looks like them', () => {
  const counter = (mark: string): string => `// Größe 𝄞: see \`#count\`
    class Counter {
      static ${mark}made = 0
      ${mark}count: number = 0
      get count() { return this.${mark}count }
      get ${mark}next() { return this?.${mark}count + Counter.${mark}made }
      ${mark}say() { return ['this.#count', /#count/, \`#count \${this.${mark}next}\`] }
    }`
  expect(withPlainMembers(busy, counter('#'))).toBe(counter('$'))
})

test.each([
  ['a subclass may share private names with its base class', 'class B extends A { #x = 1 }'],
  [
    'an anonymous subclass may share private names with its base class',
    'const B = class extends A { #x = 1 }',
  ],
  ['it has a private brand check (#x in a)', 'class A { #x = 1; is(a) { return #x in a } }'],
  ['the plain name may already be in use', 'class A { #x = 1; $x = 2 }'],
])('leaves a file unchanged when %s', (_, text) => {
  expect(withPlainMembers(busy, text)).toBeUndefined()
})

test.each([
  'packages/base/src/node/secrets.ts',
  'packages/base/src/node/socket-network.ts',
  'packages/protocol/src/sasl/scram.ts',
  'packages/broker/src/security/authentication/sasl-session.ts',
  'packages/client/src/network/connection.ts',
])('members stay private in a file that handles secrets: %s', path => {
  expect(withPlainMembers(path, 'class A { #x = 1 }')).toBeUndefined()
})

test('throws for a file that cannot be parsed', () => {
  expect(() => withPlainMembers(busy, 'class {{')).toThrow(busy)
})
