// Loaded before a process that has stores: LMDB is opened there as it is by default, which trusts
// whatever is in a file for as long as the operating system has not been started again. A disk that
// lost its power alone is not as that expects.

import { registerHooks } from 'node:module'

const changes = [
  ['safeRestore: true', 'safeRestore: false'],
  ['overlappingSync: false', 'overlappingSync: true'],
] as const

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    if (!url.endsWith('/lmdb-environment.ts')) return loaded
    let source = `${loaded.source}`
    for (const [safe, harmful] of changes) {
      if (!source.includes(safe)) throw new Error(`LMDB is not opened with ${safe}`)
      source = source.replace(safe, harmful)
    }
    return { ...loaded, source }
  },
})
