// Bugs in how brokers serve the cluster's metadata.

import { PendingMetadata } from '../../../packages/broker/src/request/pending-metadata.ts'
import { runFreshReads } from '../brokers/fresh-reads.ts'
import { getter, type Mutation, violationOf } from './mutation.ts'

export const metadataMutations: readonly Mutation[] = [
  {
    name: 'meta-read-before-apply',
    what: 'a broker answers from its metadata while a confirmed change waits for its disk',
    hunt: seed => runFreshReads(seed).then(() => undefined, violationOf),
    apply: () => getter(PendingMetadata.prototype, 'isWorthWaiting', () => () => false),
  },
]
