// The private network between brokers on several hosts: `peer` addresses over TCP. Every connection
// begins with a greeting, by which brokers learn where those are that no configuration names, and
// notice a broker of another cluster.

import {
  type Address,
  addressText,
  type ByteStream,
  type Clock,
  type Listener,
  type Logger,
  type Network,
  NetworkError,
  Seldom,
} from '@klamm/base/env'
import { DecodeError, FrameReader } from '@klamm/protocol'
import {
  type Greeting,
  greetingFrame,
  maxGreetingBytes,
  readGreeting,
  type Standing,
} from './greeting.ts'

export interface PeerHostsOptions {
  readonly clusterId: string
  readonly brokerId: number
  /** Where this broker listens, and where the others find it. */
  readonly listen: Address
  readonly advertised: Address & { readonly kind: 'tcp' }
  /** The brokers that the configuration names. */
  readonly contacts: ReadonlyMap<number, Address>
  /** Where a broker has registered that it is to be reached. */
  readonly registered: (brokerId: number) => Address | undefined
  readonly sockets: Network
  /** What a certificate says of the broker with the id `{id}`; undefined: nothing certain. */
  readonly certificateName?: string | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** How long the other side may take with its greeting, in ms. */
const greetingTimeoutMs = 5_000

/** Between two lines about callers who were refused, in ms. */
const refusalPauseMs = 10_000

/** Addresses learned of greetings; more brokers than this no cluster has. */
const maxLearned = 10_000

/** For how long voters that have just met are called again, and after what pause, in ms. */
const starting = { forMs: 200, pauseMs: 5 }

export class PeerHosts implements Network {
  readonly #options: PeerHostsOptions
  /** As the brokers themselves have told, until nobody answers there any more. */
  readonly #learned = new Map<number, Address>()
  readonly #refusals: Seldom
  /** Undefined: counted from the next call on. */
  #expectedUntilMs: number | undefined = Number.NEGATIVE_INFINITY
  standing: Standing = 'started'
  /** Hears of every broker of the cluster that calls. */
  onCall: ((greeting: Greeting) => void) | undefined

  constructor(options: PeerHostsOptions) {
    this.#options = options
    this.#refusals = new Seldom(options.clock, refusalPauseMs)
  }

  async listen(_self: Address, onStream: (stream: ByteStream) => void): Promise<Listener> {
    const { sockets, listen, log } = this.#options
    return sockets.listen(listen, stream => {
      this.#greeting(stream).then(
        greeting => {
          stream.write([this.#ownGreeting()])
          const foreign = this.#foreign(greeting, stream)
          if (foreign === undefined) {
            this.#learn(greeting)
            this.onCall?.(greeting)
            onStream(stream)
            return
          }
          this.#refusals.tell(others =>
            log.warn('a broker was refused', { error: foreign, others }),
          )
          stream.end()
        },
        (error: unknown) => {
          this.#refusals.tell(others =>
            log.warn('a connection between brokers was refused', { error, others }),
          )
          stream.destroy()
        },
      )
    })
  }

  /**
   * The others start at this moment too. Calls wait a little for them, or whoever is first would
   * ask for votes in vain.
   */
  expectOthers(): void {
    this.#expectedUntilMs = undefined
  }

  async connect(address: Address, signal?: AbortSignal): Promise<ByteStream> {
    const { clock } = this.#options
    this.#expectedUntilMs ??= clock.monotonicMs() + starting.forMs
    const untilMs = this.#expectedUntilMs
    for (;;) {
      try {
        const { stream, greeting } = await this.#call(address, signal)
        if (greeting.standing === 'started' || clock.monotonicMs() >= untilMs) return stream
        // It greets and hangs up: no broker is there yet.
        stream.destroy()
      } catch (error) {
        const isAbsent = error instanceof NetworkError && error.code === 'refused'
        if (!isAbsent || clock.monotonicMs() >= untilMs) throw error
      }
      await clock.sleep(starting.pauseMs, signal)
    }
  }

  /** How far another broker is. Rejects with NetworkError when it cannot be reached. */
  async ask(brokerId: number, signal?: AbortSignal): Promise<Standing> {
    const { stream, greeting } = await this.#call({ kind: 'peer', brokerId }, signal)
    stream.destroy()
    return greeting.standing
  }

  async #call(
    address: Address,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly stream: ByteStream; readonly greeting: Greeting }> {
    const brokerId = address.kind === 'peer' ? address.brokerId : -1
    const found = this.#find(brokerId)
    if (found === undefined) {
      throw new NetworkError('unreachable', `nobody knows where ${addressText(address)} is`)
    }
    try {
      const stream = await this.#options.sockets.connect(found, signal)
      const greeted = this.#greeting(stream, signal)
      stream.write([this.#ownGreeting()])
      const greeting = await greeted.catch((error: unknown) => {
        stream.destroy()
        throw error
      })
      const foreign = this.#foreign(greeting, stream)
      if (foreign === undefined && greeting.brokerId === brokerId) return { stream, greeting }
      stream.destroy()
      const who = `broker ${greeting.brokerId} is at ${addressText(found)}, not ${brokerId}`
      throw foreign ?? new NetworkError('unreachable', who)
    } catch (error) {
      this.#learned.delete(brokerId)
      throw error
    }
  }

  #find(brokerId: number): Address | undefined {
    const { registered, contacts } = this.#options
    return this.#learned.get(brokerId) ?? registered(brokerId) ?? contacts.get(brokerId)
  }

  #foreign(
    { clusterId, brokerId }: Greeting,
    { remoteAddress: from, certificateName, certificateAlias }: ByteStream,
  ): NetworkError | undefined {
    const { clusterId: own, certificateName: pattern } = this.#options
    if (clusterId !== own) {
      const message = `at ${from} is a broker of cluster ${clusterId}, not of ${own}`
      return new NetworkError('unreachable', message)
    }
    const expected = pattern?.replaceAll('{id}', `${brokerId}`)
    if (expected === undefined || [certificateName, certificateAlias].includes(expected))
      return undefined
    const message = `at ${from} is ${certificateName ?? 'nobody'}, and says he is broker ${brokerId}`
    return new NetworkError('unreachable', message)
  }

  #learn({ brokerId, address }: Greeting): void {
    if (this.#learned.size < maxLearned) this.#learned.set(brokerId, address)
  }

  #ownGreeting(): Uint8Array {
    const { clusterId, brokerId, advertised } = this.#options
    return greetingFrame({ clusterId, brokerId, address: advertised, standing: this.standing })
  }

  /** The first frame of the other side, which sends no more before it is answered. */
  #greeting(stream: ByteStream, signal?: AbortSignal): Promise<Greeting> {
    const { clock } = this.#options
    const frames = new FrameReader({ maxFrameBytes: maxGreetingBytes })
    const { promise, resolve, reject } = Promise.withResolvers<Greeting>()
    const from = stream.remoteAddress
    const timer = clock.setTimer(greetingTimeoutMs, () => {
      reject(new NetworkError('timeout', `${from} does not greet`))
    })
    const onAbort = (): void => reject(signal?.reason)
    signal?.addEventListener('abort', onAbort, { once: true })
    stream.handle({
      onData: chunk => {
        try {
          frames.push(chunk)
          const frame = frames.next()
          if (frame === undefined) return
          resolve(readGreeting(frame))
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error
          reject(new NetworkError('unreachable', `${from}: ${error.message}`, { cause: error }))
        }
      },
      onClose: cause => reject(new NetworkError('closed', `${from} has closed`, { cause })),
    })
    return promise.finally(() => {
      timer.cancel()
      signal?.removeEventListener('abort', onAbort)
    })
  }
}
