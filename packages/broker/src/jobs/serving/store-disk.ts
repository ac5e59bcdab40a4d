// Tells the rules of a job store which reads would wait for the disk.

import { loadFrom } from '../../log-index/log-batches.ts'
import type { Partition } from '../../partition/partition.ts'
import type { StoreDisk } from '../state/store.ts'

/** `wake` requests a change in the next turn, in which the work that had to stop goes on. */
export function storeDisk(partition: Partition, wake: () => void, onLoad: () => void): StoreDisk {
  const { log } = partition
  const { allowance } = log
  return {
    get isCold() {
      return allowance.isCold
    },
    mayRead(isAwaited) {
      if (allowance.mayRead(isAwaited)) return true
      wake()
      return false
    },
    isLoaded: offset => log.loader.loaded(loadFrom(partition, offset, 0), onLoad).isWhole,
  }
}
