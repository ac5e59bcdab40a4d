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
  ['a class may have the names of the one it extends', 'class B extends A { #x = 1 }'],
  ['so may one without a name', 'const B = class extends A { #x = 1 }'],
  ['it is asked whether an object has a member', 'class A { #x = 1; is(a) { return #x in a } }'],
  ['the plain name may be taken', 'class A { #x = 1; $x = 2 }'],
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
