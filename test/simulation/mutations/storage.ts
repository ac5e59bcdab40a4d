// Bugs in when a broker considers data durable.

import { DerivedProducers } from '../../../packages/broker/src/log/derived-producers.ts'
import { MetadataImage } from '../../../packages/broker/src/metadata/index.ts'
import { MetadataLoader } from '../../../packages/broker/src/quorum/metadata-loader.ts'
import { Broker } from '../../../packages/broker/src/server/broker.ts'
import { RaftStore } from '../../../packages/broker/src/storage/raft/raft-store.ts'
import { IndexChunk } from '../../../packages/broker/src/storage/segments/index-chunk.ts'
import { LogState } from '../../../packages/broker/src/storage/segments/log-state.ts'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { canRecord } from '../../power-cuts/can-record.ts'
import { explore, unsafeLmdb } from '../../power-cuts/explore.ts'
import { getter, type Mutation, method, together } from './mutation.ts'

export const storageMutations: readonly Mutation[] = [
  {
    name: 'sto-durable-when-appended',
    what: 'the store reports queued writes as durable',
    apply: () =>
      getter(LogState.prototype, 'durableEndOffset', () => {
        return function () {
          return this.endOffset
        }
      }),
  },
  {
    name: 'sto-buffer-reused',
    what: 'a request buffer is reused before its batch is written to disk',
    apply: () =>
      method(StoredLog.prototype, 'append', original => {
        return function (batch, header) {
          original.call(this, batch, header)
          // A buffer that has gone back to its pool is empty, and cannot be written.
          void Promise.resolve().then(() => batch.length > 0 && batch.fill(0, batch.length - 1))
        }
      }),
  },
  {
    name: 'sto-snapshot-without-producers',
    what: 'a start from an index checkpoint knows only the producers of later batches',
    apply: () =>
      method(DerivedProducers.prototype, 'snapshot', original => {
        return function () {
          return { ...original.call(this), sourceOffsets: [] }
        }
      }),
  },
  {
    name: 'sto-aborted-flag-not-saved',
    what: 'an abort marker does not reach the index pages that are already on disk',
    needsTransactions: true,
    apply: () =>
      method(IndexChunk.prototype, 'setAborted', original => {
        return function (row, isAborted) {
          const { page, isDirty } = this
          const hasChanged = original.call(this, row, isAborted)
          if (page === undefined || isDirty) return hasChanged
          this.saved(page)
          return false
        }
      }),
  },
  {
    name: 'raft-acks-before-durable',
    what: 'metadata log entries are acknowledged before they are flushed (etcd #14370)',
    apply: () =>
      method(RaftStore.prototype, 'write', original => {
        return async function (write) {
          original.call(this, write).catch(() => undefined)
        }
      }),
  },
  {
    name: 'raft-vote-or-term-forgotten',
    what: 'term and vote are not stored (Raft, figure 2)',
    apply: () =>
      method(RaftStore.prototype, 'write', original => {
        return function (write) {
          return original.call(this, { ...write, hardState: undefined })
        }
      }),
  },
  {
    name: 'meta-begins-without-snapshot',
    what: 'a starting broker skips the metadata snapshot and applies only later changes',
    apply: () =>
      method(MetadataLoader.prototype, 'restore', original => {
        return function (snapshot) {
          if (this.image !== MetadataImage.empty) original.call(this, snapshot)
        }
      }),
  },
  {
    name: 'boot-id-trust',
    what: 'LMDB is opened without safe restore, so it trusts a file until the next reboot',
    // Nothing to patch: simulated disks do not use LMDB. The bug is preloaded into the child
    // processes that write to a real LMDB file.
    apply: () => together(),
    canRun: canRecord,
    hunt: async seed => {
      const [finding] = (await explore({ seed, states: 50, preload: unsafeLmdb })) ?? []
      return finding === undefined ? undefined : new Error(finding.problem)
    },
  },
  {
    name: 'sto-goes-on-after-failed-flush',
    what: 'a broker keeps running after a disk failure',
    apply: () =>
      method(Broker.prototype, 'failed', () => {
        return () => {}
      }),
  },
]
