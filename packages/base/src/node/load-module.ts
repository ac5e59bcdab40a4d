// Loads rarely needed modules lazily and synchronously.

import { createRequire } from 'node:module'

/** Loads `specifier`, resolved relative to the caller's `import.meta.url`. */
export function loadModule(specifier: string, importMetaUrl: string): unknown {
  return createRequire(importMetaUrl)(specifier)
}
