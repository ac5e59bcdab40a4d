// A Vitest setup file that resolves repeated imports from a cache. For every import statement,
// Vitest sends a message to its main process, which more than doubles the time to load a broker.
// Watch mode needs those messages to find the tests that a change affects, and keeps them.

import { type ResolveFnOutput, registerHooks } from 'node:module'

const isRegistered = Symbol.for('klamm.test-imports')

// Vitest runs this file again for each test file of a worker.
if (process.env.VITEST_MODE === 'RUN' && !(isRegistered in globalThis)) {
  Object.assign(globalThis, { [isRegistered]: true })
  const resolved = new Map<string, ResolveFnOutput>()
  // The hook that is registered last runs first, so this one can bypass Vitest's.
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const { parentURL = '', conditions } = context
      const isOurImport = /\.ts(?:\?|$)/.test(parentURL) && conditions.includes('import')
      if (!isOurImport) return nextResolve(specifier, context)
      const key = keyOf(specifier, parentURL)
      const known = resolved.get(key)
      if (known !== undefined) return { ...known, shortCircuit: true }
      const result = nextResolve(specifier, context)
      resolved.set(key, result)
      return result
    },
  })
}

/** Imports with the same key resolve to the same module. */
function keyOf(specifier: string, parentURL: string): string {
  if (specifier.startsWith('node:')) return specifier
  if (specifier.startsWith('.')) return new URL(specifier, parentURL).href
  return `${specifier} from ${parentURL.slice(0, parentURL.lastIndexOf('/'))}`
}
