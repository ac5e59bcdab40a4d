// Pure building blocks: no I/O, no clock, no randomness of their own.

export { assert, InvariantError, present, unlessThrown, unreachable } from './assert.ts'
export { Backoff, type BackoffOptions, backoffMs } from './backoff.ts'
export {
  assertNotReleased,
  BufferOwner,
  BufferPool,
  freeBuffer,
  giveTo,
  keep,
  pin,
  release,
  retain,
  unpin,
} from './buffers.ts'
export { type BudgetWaiter, ByteBudget } from './byte-budget.ts'
export {
  compareBytes,
  concatBytes,
  fillFrom,
  fromHex,
  int32At,
  putInt32,
  readableBytes,
  toHex,
  totalBytes,
} from './bytes.ts'
export { constants } from './constants.ts'
export { durationMs } from './duration.ts'
export { evenShares } from './even-shares.ts'
export { Heap } from './heap.ts'
export { hostProblem } from './host.ts'
export { legacyMurmur2, murmur2, partitionOfHash } from './murmur2.ts'
export { type Random, seededRandom } from './random.ts'
export { RollingHash } from './rolling-hash.ts'
export { shardPartition } from './shard-partition.ts'
export { type Cell, textTable } from './text-table.ts'
export { Timers } from './timers.ts'
export { TransientMap, TransientSet, transient } from './transient.ts'
export {
  isUuid,
  oneUuid,
  type Uuid,
  uuidFrom,
  uuidFromBytes,
  uuidToBytes,
  writeUuid,
  zeroUuid,
} from './uuid.ts'
export { variableWarning } from './variable-warning.ts'
