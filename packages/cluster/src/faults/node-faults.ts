// Applies the injected faults of one node, in the thread or process that runs its broker.

import type { Network, StorageEngine } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { RuleHost } from './active-rule.ts'
import { CpuLimit } from './cpu-limit.ts'
import { type NodeFaultList, noDiskFault } from './fault.ts'
import { FaultyLinks } from './faulty-links.ts'
import { RequestFaults } from './request-faults.ts'
import { SlowDisk } from './slow-disk.ts'
import { SlowReads } from './slow-reads.ts'

export class NodeFaults {
  /** The inter-broker network with this node's link faults applied. */
  readonly peers: Network
  readonly interceptor: RequestFaults
  readonly #links: FaultyLinks
  readonly #slowDisk: SlowDisk
  readonly #slowReads: SlowReads
  readonly #cpuLimit: CpuLimit
  #isDiskFull = false
  #isReleased = false

  constructor(peers: Network, host: RuleHost) {
    this.#links = new FaultyLinks(peers, host.clock)
    this.peers = this.#links
    this.interceptor = new RequestFaults(host)
    this.#slowReads = new SlowReads(host.clock)
    this.#slowDisk = new SlowDisk(host.clock)
    this.#cpuLimit = new CpuLimit(host.clock)
  }

  /** Replaces the active faults. */
  set(
    { rules, link, peerLinks = {}, disk = noDiskFault, cpuShare = 1, isDiskFull }: NodeFaultList,
    broker: Pick<Broker, 'clientConnections' | 'checkDiskSpace'>,
  ): void {
    this.interceptor.set(rules, broker.clientConnections)
    this.#links.fault = link
    this.#links.peerFaults = peerLinks
    this.#slowDisk.fault = disk
    this.#slowReads.delayMs = disk.readDelayMs ?? 0
    this.#cpuLimit.share = cpuShare
    if (this.#isReleased) this.release()
    this.#isDiskFull = isDiskFull
    broker.checkDiskSpace()
  }

  /** The broker is stopping or was killed. Ends the faults that would keep it from closing. */
  release(): void {
    this.#isReleased = true
    this.#slowDisk.fault = noDiskFault
    this.#slowReads.delayMs = 0
    this.#cpuLimit.share = 1
  }

  /** Wraps the storage engine so that it is full, slow or hung during such a fault. */
  readonly disk = (engine: StorageEngine): StorageEngine => {
    const freeBytes = (): number => (this.#isDiskFull ? 0 : engine.freeBytes())
    const reads = this.#slowReads.of(engine)
    return {
      get reads() {
        return reads()
      },
      durability: engine.durability,
      deviceBytes: engine.deviceBytes,
      list: () => engine.list(),
      open: (name, options) => this.#slowDisk.wrap(engine.open(name, options)),
      canOpen: () => engine.canOpen?.() ?? true,
      drop: (name, reason) => engine.drop(name, reason),
      freeBytes,
      removeKeptFiles: async () => await engine.removeKeptFiles?.(),
      mayHaveForeignBytes: name => engine.mayHaveForeignBytes?.(name) === true,
      markForeignBytes: name => engine.markForeignBytes?.(name),
      hasReplacedData: () => engine.hasReplacedData?.() === true,
      keepSpareFiles: keeps => engine.keepSpareFiles?.(keeps),
      ...(engine.allowJournal && { allowJournal: () => engine.allowJournal?.() }),
      checkFiles: () => engine.checkFiles?.(),
      usage: () => ({ ...engine.usage(), freeBytes: freeBytes() }),
      close: () => engine.close(),
    }
  }
}
