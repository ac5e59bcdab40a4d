// Entry point of a read thread; see lmdb-reads.ts.

import { onParentMessage, postToParent } from '@klamm/base/safe-worker'
import type { ReadTask } from './lmdb-reads.ts'
import { loadParts } from './load-parts.ts'
import { ReadableFile } from './readable-file.ts'

onParentMessage((task: ReadTask) => {
  for (const [path, parts] of task) {
    try {
      using file = new ReadableFile(path)
      loadParts(
        file,
        parts.map(([key, from, length]) => ({ key: Buffer.from(key, 'latin1'), from, length })),
      )
    } catch (error) {
      // The event loop repeats the read, and knows whether the file should have these parts.
      if ((error as NodeJS.ErrnoException).code === undefined) throw error
    }
  }
  postToParent(null)
})
postToParent(null)
