// Wraps a broker's inter-broker network and simulates network partitions, latency and packet loss
// by delaying its traffic. Streams are not wrapped until the first fault is injected, so there is
// no overhead before then.

import { keep } from '@klamm/base'
import type {
  Address,
  ByteStream,
  Clock,
  Listener,
  Network,
  StreamHandlers,
  Timer,
} from '@klamm/base/env'
import { type LinkFault, noLinkFault } from './fault.ts'

/** The simulated TCP retransmission timeout, in ms. */
const resendMs = 200

export class FaultyLinks implements Network {
  readonly #network: Network
  readonly #clock: Clock
  #fault: LinkFault = noLinkFault
  #peerFaults: Readonly<Record<number, LinkFault>> = {}
  /**
   * Set when the first fault is injected. From then on, new streams are wrapped to apply faults.
   */
  #wrapsStreams = false
  #unwrappedStreams: WeakRef<ByteStream>[] = []
  readonly #held = new Set<DelayedStream>()

  constructor(network: Network, clock: Clock) {
    this.#network = network
    this.#clock = clock
  }

  set fault(fault: LinkFault) {
    this.#fault = fault
    this.#changed(fault.isCut || fault.delayMs > 0 || fault.lostShare > 0)
  }

  /**
   * The faults of single links, by the id of the peer. Only the broker that opens a connection
   * knows both of its ends, so that broker delays both directions.
   */
  set peerFaults(faults: Readonly<Record<number, LinkFault>>) {
    this.#peerFaults = faults
    this.#changed(Object.keys(faults).length > 0)
  }

  #changed(isIll: boolean): void {
    if (!this.#wrapsStreams && isIll) {
      this.#wrapsStreams = true
      // Until the first fault is injected, streams have no `DelayedStream` wrapper, so faults
      // cannot affect them. Close those streams. The brokers then reconnect and get wrapped
      // streams.
      for (const stream of this.#unwrappedStreams) stream.deref()?.destroy()
      this.#unwrappedStreams = []
    }
    for (const stream of this.#held) stream.changed()
  }

  listen(address: Address, onStream: (stream: ByteStream) => void): Promise<Listener> {
    return this.#network.listen(address, stream => onStream(this.#track(stream)))
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    const stream = await this.#network.connect(address, signal)
    return this.#track(stream, address.kind === 'peer' ? address.brokerId : undefined)
  }

  #track(stream: ByteStream, peerId = -1): ByteStream {
    if (!this.#wrapsStreams) {
      this.#unwrappedStreams = this.#unwrappedStreams.filter(each => each.deref() !== undefined)
      this.#unwrappedStreams.push(new WeakRef(stream))
      return stream
    }
    const fault = (): LinkFault => this.#peerFaults[peerId] ?? this.#fault
    const held = new DelayedStream(stream, this.#clock, fault)
    this.#held.add(held)
    held.onEnded = () => this.#held.delete(held)
    return held
  }
}

interface DelayedWrite {
  readonly dueMs: number
  readonly deliver: () => void
}

/**
 * One direction of a stream. Delivers data in order, after the injected delay and only while the
 * link is not partitioned.
 */
class DelayQueue {
  readonly #clock: Clock
  readonly #fault: () => LinkFault
  #delayedWrites: DelayedWrite[] = []
  /**
   * A running total that decides which chunks of data count as lost. Each chunk adds the packet
   * loss rate. When the total reaches 1, that chunk is lost and 1 is subtracted.
   */
  #lostShare = 0
  #timer: Timer | undefined

  constructor(clock: Clock, fault: () => LinkFault) {
    this.#clock = clock
    this.#fault = fault
  }

  put(deliver: () => void): void {
    const { delayMs, lostShare } = this.#fault()
    this.#lostShare += lostShare
    const isLost = this.#lostShare >= 1
    if (isLost) this.#lostShare -= 1
    const takesMs = delayMs + (isLost ? resendMs : 0)
    this.#delayedWrites.push({ dueMs: this.#clock.monotonicMs() + takesMs, deliver })
    this.deliverDue()
  }

  deliverDue(): void {
    this.#timer?.cancel()
    while (!this.#fault().isCut) {
      const [first] = this.#delayedWrites
      if (first === undefined) return
      const leftMs = first.dueMs - this.#clock.monotonicMs()
      if (leftMs > 0) {
        this.#timer = this.#clock.setTimer(leftMs, () => this.deliverDue())
        return
      }
      this.#delayedWrites.shift()
      first.deliver()
    }
  }

  end(): void {
    this.#timer?.cancel()
    this.#delayedWrites = []
  }
}

class DelayedStream implements ByteStream {
  readonly #stream: ByteStream
  readonly #incoming: DelayQueue
  readonly #outgoing: DelayQueue
  #heldBytes = 0
  onEnded: (() => void) | undefined

  constructor(stream: ByteStream, clock: Clock, fault: () => LinkFault) {
    this.#stream = stream
    this.#incoming = new DelayQueue(clock, fault)
    this.#outgoing = new DelayQueue(clock, fault)
  }

  get remoteAddress(): string {
    return this.#stream.remoteAddress
  }

  get queuedBytes(): number {
    return this.#heldBytes + this.#stream.queuedBytes
  }

  /** Called when the fault has changed. */
  changed(): void {
    this.#incoming.deliverDue()
    this.#outgoing.deliverDue()
  }

  handle(handlers: StreamHandlers): void {
    this.#stream.handle({
      onData: chunk => this.#incoming.put(() => handlers.onData(chunk)),
      onDrain: () => handlers.onDrain?.(),
      onClose: error => {
        this.#end()
        handlers.onClose(error)
      },
    })
  }

  write(chunks: readonly Uint8Array[]): boolean {
    let bytes = 0
    for (const chunk of chunks) {
      bytes += chunk.length
      keep(chunk)
    }
    this.#heldBytes += bytes
    let hasRoom = true
    this.#outgoing.put(() => {
      this.#heldBytes -= bytes
      hasRoom = this.#stream.write(chunks)
    })
    return hasRoom
  }

  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  end(): void {
    this.#outgoing.put(() => this.#stream.end())
  }

  destroy(error?: Error): void {
    this.#end()
    this.#stream.destroy(error)
  }

  reset(): void {
    this.#stream.reset?.()
    this.destroy()
  }

  #end(): void {
    this.#incoming.end()
    this.#outgoing.end()
    this.onEnded?.()
  }
}
