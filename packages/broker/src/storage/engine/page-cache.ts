// Asks Linux what its page cache has, and tells it what will be read. Node.js has no call for
// either. See docs/internals/design/storage.md#reading-old-records.

import { loadGlibc } from '@klamm/base/glibc'
import { uninterrupted } from '@klamm/base/safe-worker'

/** RWF_NOWAIT */
const noWait = 8
/** POSIX_FADV_RANDOM and POSIX_FADV_WILLNEED */
const advice = { random: 1, willNeed: 3 } as const
/** EPERM, EINVAL, ENOSYS and EOPNOTSUPP: a sandbox, kernel or file system refuses the call. */
const refusals = [1, 22, 38, 95]

export interface PageCache {
  /** Fills `target` if that needs no wait. Any error also counts as `uncached`. */
  read(descriptor: number, position: number, target: Uint8Array): 'copied' | 'uncached' | 'unknown'
  /** Starts to read from the disk, and does not wait for that. */
  willNeed(descriptor: number, position: number, length: number): void
  /** What follows a batch in its file mostly belongs to other logs. */
  turnOffReadAhead(descriptor: number): void
}

let opened: { readonly cache: PageCache | undefined } | undefined

/** Undefined without glibc. The first call takes about 15 ms and 3 MB. */
export function pageCache(): PageCache | undefined {
  opened ??= { cache: open() }
  return opened.cache
}

/** Undefined until a read has needed it. */
export function pageCacheIfOpen(): PageCache | undefined {
  return opened?.cache
}

function open(): PageCache | undefined {
  using _ = uninterrupted()
  const libc = loadGlibc(['preadv2'])
  if (libc === undefined) return undefined
  const vector = libc.pointerTo({ base: 'void *', length: 'size_t' })
  const preadv2 = libc.func('preadv2', 'long', ['int', vector, 'int', 'long', 'int'])
  const fadvise = libc.func('int posix_fadvise(int, long, long, int)')
  const advise = (...values: number[]): void => {
    using _ = uninterrupted()
    fadvise(...values)
  }
  return {
    read(descriptor, position, base) {
      // The bundle's `using` would cost a third of the call.
      const section = uninterrupted()
      try {
        const count = preadv2(descriptor, { base, length: base.length }, 1, position, noWait)
        if (count === base.length) return 'copied'
        return count === -1 && refusals.includes(libc.errno()) ? 'unknown' : 'uncached'
      } finally {
        section[Symbol.dispose]()
      }
    },
    willNeed: (descriptor, position, length) =>
      advise(descriptor, position, length, advice.willNeed),
    turnOffReadAhead: descriptor => advise(descriptor, 0, 0, advice.random),
  }
}
