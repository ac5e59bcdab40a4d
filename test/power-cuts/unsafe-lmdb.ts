// A preload module that makes the stores open LMDB with its default options. With those, LMDB
// trusts a file's content as long as the operating system has not rebooted. That assumption fails
// when only the disk loses power.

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
      if (!source.includes(safe))
        throw new Error(
          `cannot patch lmdb-environment.ts: '${safe}' not found; update unsafe-lmdb.ts`,
        )
      source = source.replace(safe, harmful)
    }
    return { ...loaded, source }
  },
})
