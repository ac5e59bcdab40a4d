// A storage engine in a temporary directory, for data that does not fit into memory.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { StorageEngine } from '@klamm/base/env'
import { openLmdbEngine } from './lmdb-engine.ts'

/** Disposing of `stack` closes the engine and removes its directory. */
export function temporaryEngine(stack: AsyncDisposableStack): StorageEngine {
  const directory = mkdtempSync(join(tmpdir(), 'klamm-index-'))
  stack.defer(() => rmSync(directory, { recursive: true }))
  return stack.adopt(openLmdbEngine({ directory, durability: 'memory' }), engine => engine.close())
}
