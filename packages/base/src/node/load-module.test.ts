// Tests that loading a module on demand returns the same instance as importing it.

import { expect, test } from 'vitest'
import { loadModule } from './load-module.ts'

test('loadModule() returns the same module instance as import()', async () => {
  const specifier = './worker-url.ts'
  expect(loadModule(specifier, import.meta.url)).toBe(await import(specifier))
})
