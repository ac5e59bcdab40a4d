// The brokers in a metadata image, and `ClusterDelta`, which applies broker records to them.

import { assert, present } from '@klamm/base'
import type {
  BrokerChangeRecord,
  MetadataRecord,
  RegisterBrokerRecord,
  UnregisterBrokerRecord,
} from '../records/records.ts'

export interface BrokerImage
  extends Omit<RegisterBrokerRecord, 'kind' | 'brokerId' | 'brokerEpoch'> {
  readonly id: number
  readonly epoch: number
}

export class ClusterImage {
  static readonly empty = new ClusterImage(new Map())

  /** The brokers by id, in the order in which they registered. */
  readonly brokers: ReadonlyMap<number, BrokerImage>

  constructor(brokers: ReadonlyMap<number, BrokerImage>) {
    this.brokers = brokers
  }

  broker(brokerId: number): BrokerImage | undefined {
    return this.brokers.get(brokerId)
  }

  isUnfenced(brokerId: number): boolean {
    return this.brokers.get(brokerId)?.fenced === false
  }

  /**
   * Whether the broker is neither fenced nor in controlled shutdown. Only such a broker can become
   * a leader or join an ISR.
   */
  isActive(brokerId: number): boolean {
    const broker = this.brokers.get(brokerId)
    return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
  }

  sortedIds(): number[] {
    return [...this.brokers.keys()].sort((a, b) => a - b)
  }

  /** Returns the metadata records that rebuild the broker registrations, sorted by broker id. */
  toRecords(): MetadataRecord[] {
    return this.sortedIds().map(id => {
      const broker = present(this.brokers.get(id), 'broker is missing from the metadata image')
      const { id: brokerId, epoch: brokerEpoch, ...registration } = broker
      return { kind: 'registerBroker', brokerId, brokerEpoch, ...registration }
    })
  }
}

export class ClusterDelta {
  readonly #image: ClusterImage
  #brokers: Map<number, BrokerImage> | undefined

  constructor(image: ClusterImage) {
    this.#image = image
  }

  replayRegister(record: RegisterBrokerRecord): void {
    const brokers = this.#mutable()
    const before = brokers.get(record.brokerId)
    assert(
      before === undefined || record.brokerEpoch >= before.epoch,
      'a broker epoch must not decrease',
    )
    brokers.set(record.brokerId, {
      id: record.brokerId,
      epoch: record.brokerEpoch,
      incarnationId: record.incarnationId,
      endpoints: record.endpoints,
      features: record.features,
      zone: record.zone,
      fenced: record.fenced,
      inControlledShutdown: record.inControlledShutdown,
      logDirs: record.logDirs,
    })
  }

  replayUnregister({ brokerId, brokerEpoch }: UnregisterBrokerRecord): void {
    const brokers = this.#mutable()
    assert(
      brokers.get(brokerId)?.epoch === brokerEpoch,
      'cannot unregister the broker: it is unknown, or its broker epoch does not match',
    )
    brokers.delete(brokerId)
  }

  replayChange(record: BrokerChangeRecord): void {
    const brokers = this.#mutable()
    const before = present(brokers.get(record.brokerId), 'cannot update an unregistered broker')
    assert(before.epoch === record.brokerEpoch, 'cannot update the broker: wrong broker epoch')
    brokers.set(record.brokerId, {
      ...before,
      fenced: record.fenced ?? before.fenced,
      inControlledShutdown: record.inControlledShutdown ?? before.inControlledShutdown,
    })
  }

  apply(): ClusterImage {
    return this.#brokers === undefined ? this.#image : new ClusterImage(this.#brokers)
  }

  #mutable(): Map<number, BrokerImage> {
    this.#brokers ??= new Map(this.#image.brokers)
    return this.#brokers
  }
}
