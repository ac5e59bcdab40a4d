// Bugs in reading records that are no longer in memory.

import { BatchLoader } from '../../../packages/broker/src/storage/segments/batch-loader.ts'
import { TurnAllowance } from '../../../packages/broker/src/storage/segments/read-allowance.ts'
import { replayAll } from '../reads/replays.ts'
import { getter, type Mutation, method, violationOf } from './mutation.ts'

const huntIn = (run: (seed: number) => Promise<unknown>) => (seed: number) =>
  run(seed).then(() => undefined, violationOf)

export const readMutations: readonly Mutation[] = [
  {
    name: 'sto-reads-on-the-loop',
    what: 'old batches are read on the event loop',
    hunt: huntIn(replayAll),
    apply: () => getter(BatchLoader.prototype, 'isOn', () => () => false),
  },
  {
    name: 'sto-lookups-without-limit',
    what: 'a turn of the event loop goes on however often it has waited for the disk',
    hunt: huntIn(replayAll),
    apply: () => method(TurnAllowance.prototype, 'mayRead', () => () => true),
  },
]
