// The inputs that all of a broker's components are constructed from.

import type { Env } from '@klamm/base/env'
import type { BrokerServices } from '../../apis/services.ts'
import type { Pacer } from '../../background/pacer.ts'
import type { BrokerLayers } from '../../config/effective.ts'
import type { PeerMonitor } from '../../demotion/peer-monitor.ts'
import type { RetentionHolds } from '../../jobs/retention-holds.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import type { MetadataPublisher } from '../../metadata/publisher.ts'
import type { TopicsOnDemand } from '../../metadata/topics-on-demand.ts'
import type { BrokerMemory } from '../../metrics/memory-refusals.ts'
import type { PartitionManager } from '../../partition/partition-manager.ts'
import type { Quorum } from '../../quorum/quorum.ts'
import type { Dispatch } from '../../request/dispatch.ts'
import type { StartGate } from '../../request/start-gate.ts'
import type { AuditLog } from '../../security/audit/audit-log.ts'
import type { AccessControl } from '../../security/authorization/access-control.ts'
import type { SizeLimits } from '../../size-limits.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import type { BrokerOptions, BrokerTimes } from '../broker-options.ts'

/** Broker state and callbacks that are passed to each of its components. */
export interface BrokerContext {
  readonly guardedClock: MetadataPublisher | undefined
  /** Returns this broker's epoch, or -1 while the broker is not registered. */
  readonly brokerEpoch: () => number
  /** Confirms with the controller that this broker is not fenced; see Registration. */
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
  readonly memory: BrokerMemory
  readonly onFailure: (error: unknown) => void
}

export interface WiringContext extends BrokerContext {
  readonly env: Env
  readonly pacer: Pacer
  readonly options: BrokerOptions
  readonly times: BrokerTimes
  readonly sizes: SizeLimits
  /** Aborts when the broker starts to close its components. */
  readonly stopping: AbortSignal
  /** The current metadata. Must not be called while the components are being constructed. */
  readonly image: () => MetadataImage
  /**
   * Returns this broker's current configs. Must not be called while the components are being
   * constructed.
   */
  readonly layers: () => BrokerLayers
  /**
   * Forward references to components that are constructed after some of their users. These
   * properties may be read in callbacks, but not in constructors. Every other dependency is passed
   * as an argument, which determines the construction order.
   */
  readonly later: {
    readonly partitions: PartitionManager
    readonly jobStores: { readonly rewriteBytes: number }
    readonly disk: Pick<DiskMonitor, 'notices'>
    readonly retentionHolds: RetentionHolds
    readonly quorum: Quorum
    readonly peerMonitor: Pick<PeerMonitor, 'receive' | 'observe'>
    readonly listeners: { closeClients(): Promise<void> }
    readonly schemaRegistry: { closeClients(): Promise<void> } | undefined
    readonly dispatch: Dispatch<BrokerServices>
    readonly startGate: StartGate
    readonly topicsOnDemand: TopicsOnDemand
    readonly accessControl: AccessControl
    readonly auditLog: AuditLog
  }
}

/**
 * Whether the local metadata includes all changes that were committed before this broker started.
 * This is true once the metadata reaches this broker's own registration. The broker epoch is the
 * offset of that registration in the metadata log.
 */
export function hasCaughtUp({
  brokerEpoch,
  image,
}: Pick<WiringContext, 'brokerEpoch' | 'image'>): boolean {
  const epoch = brokerEpoch()
  return epoch >= 0 && image().position.offset >= epoch
}
