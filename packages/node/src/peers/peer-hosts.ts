// Opens and accepts the TCP connections between brokers that run on different hosts.
//
// Every connection starts with a handshake. The handshake gives each broker the other's address,
// which may be missing from the configuration. The handshake also lets a broker detect and reject a
// broker from another cluster. If an application embeds a broker with `startBroker`, the
// application's clients use the inter-broker port too.

import {
  type Address,
  addressText,
  type ByteStream,
  type Clock,
  type Listener,
  type Logger,
  LogThrottle,
  type Network,
  NetworkError,
} from '@klamm/base/env'
import { AddressBook } from './address-book.ts'
import { type GenerationCheck, isLater } from './fence.ts'
import { receiveFirstFrame } from './first-frame.ts'
import { type GuestRequest, guestFrame, readGuestRequest } from './guest.ts'
import { memberReply, type QuorumView, registeredAddress } from './guest-replies.ts'
import {
  type BootstrapState,
  type Greeting,
  greetingFrame,
  type Refusal,
  type Run,
  readGreeting,
} from './handshake.ts'
import { MovedDisks } from './moved-disks.ts'
import { SameIdWatch } from './same-id.ts'

export interface PeerHostsOptions {
  readonly clusterId: string
  readonly brokerId: number
  /** Without it, generations are not checked. */
  readonly fence?: GenerationCheck
  /** `listen` is the bind address; `advertised` is the address that other brokers connect to. */
  readonly listen: Address
  readonly advertised: Address & { readonly kind: 'tcp' }
  /** The configured broker addresses. */
  readonly contacts: ReadonlyMap<number, Address>
  readonly sockets: Network
  /**
   * The name that a peer's certificate must have, with `{id}` standing for the peer's broker id. If
   * undefined, any name is accepted.
   */
  readonly certificateName?: string | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** What a caller says of one connection. */
type Call = Pick<Greeting, 'isClient' | 'isUnlisted' | 'run'>

/** Minimum interval between log lines about rejected connections, in ms. */
const rejectionLogIntervalMs = 10_000

/**
 * When a new cluster starts, the other voters may not be ready for connections yet. A broker
 * retries for `forMs`, and pauses for `pauseMs` between attempts.
 */
const starting = { forMs: 200, pauseMs: 5 }

export class PeerHosts implements Network {
  readonly moves: MovedDisks
  readonly #options: PeerHostsOptions
  readonly #addresses: AddressBook
  readonly #sameId: SameIdWatch
  /** The connection attempts in progress. */
  readonly #attempts = new Map<AbortController, { brokerId: number; address: string }>()
  readonly #refusals: LogThrottle
  readonly #connectFailureLog: LogThrottle
  readonly #problems = new Map<number, string>()
  #quorum: QuorumView | undefined
  #onClient: ((stream: ByteStream) => void) | undefined
  /**
   * The deadline until which `connect` retries a broker that is still starting. The initial value
   * disables retries. Undefined means that the next `connect` sets a new deadline.
   */
  #expectedUntilMs: number | undefined = Number.NEGATIVE_INFINITY
  standing: BootstrapState = 'started'
  /** Called for every accepted incoming connection. */
  onIncomingPeer: ((greeting: Greeting) => void) | undefined
  /** Called for every connection with another broker that both sides have accepted. */
  onConnected: ((greeting: Greeting) => void) | undefined

  constructor(options: PeerHostsOptions) {
    this.#options = options
    this.#addresses = new AddressBook({
      registered: brokerId => this.#quorum && registeredAddress(this.#quorum, brokerId),
      configured: options.contacts,
    })
    this.moves = new MovedDisks({ ...options, quorum: () => this.#quorum })
    this.#sameId = new SameIdWatch(options.clock, options.log)
    this.#refusals = new LogThrottle(options.clock, rejectionLogIntervalMs)
    this.#connectFailureLog = new LogThrottle(options.clock, rejectionLogIntervalMs)
  }

  /** Aborts with a ConfigError if another process has had this broker's id for longer. */
  get idTaken(): AbortSignal {
    return this.#sameId.signal
  }

  /** For health: that a copied disk was refused, or that this one is. */
  get warning(): string | undefined {
    return this.#sameId.warning ?? this.moves.warning
  }

  /** The error of the last connection attempt, for each voter whose last attempt failed. */
  get problems(): ReadonlyMap<number, string> {
    return this.#problems
  }

  /**
   * The `Network` for producers, consumers and other clients in an application that calls
   * `startBroker`. These clients connect to the inter-broker port with the broker's own
   * credentials, so they have all permissions. Incoming client connections are closed until the
   * local broker calls `listen` on this object.
   */
  readonly clients: Network = {
    listen: async (address, onStream) => {
      this.#onClient = onStream
      const close = async (): Promise<void> => {
        this.#onClient = undefined
      }
      return { address, close }
    },
    connect: async (address, signal) => {
      const call = { isClient: true, isUnlisted: !this.#addresses.isListed(address) }
      return (await this.#greet(address, call, signal)).stream
    },
  }

  /** Call when the broker is open. Until then, only configured and learned addresses are known. */
  serve(quorum: QuorumView): void {
    this.#quorum = quorum
  }

  /** Notes an address that the settings have led to. */
  list(address: Address): void {
    this.#addresses.list(address)
  }

  /** Notes where a broker was just seen. */
  learn(brokerId: number, address: Address): void {
    this.#addresses.learn(brokerId, address)
  }

  /** Notes where a third broker says that a broker is. */
  report(brokerId: number, address: Address): void {
    this.#addresses.report(brokerId, address)
  }

  async listen(_self: Address, onStream: (stream: ByteStream) => void): Promise<Listener> {
    const { sockets, listen, log, clock } = this.#options
    const read = (value: unknown) => readGuestRequest(value) ?? readGreeting(value)
    if (this.standing === 'started') this.#sameId.listening()
    return sockets.listen(listen, stream => {
      receiveFirstFrame(stream, read, clock).then(
        call =>
          'wants' in call ? this.#onGuest(stream, call) : this.#onPeer(stream, call, onStream),
        (error: unknown) => {
          // A TCP probe, or a guest that has given up, is no news.
          const isGone = error instanceof NetworkError && error.code === 'closed'
          if (!isGone) {
            this.#refusals.log(others =>
              log.warn('rejected an inter-broker connection: the handshake failed', {
                error,
                others,
              }),
            )
          }
          stream.destroy()
        },
      )
    })
  }

  #onPeer(stream: ByteStream, greeting: Greeting, onStream: (stream: ByteStream) => void): void {
    const refusal = this.#refusalOf(greeting, stream)
    // The check precedes the reply, because it may change this broker's generation.
    const foreign = refusal === undefined ? this.#identityError(greeting, stream) : undefined
    const run = this.#run
    const isStarting = foreign === undefined && !greeting.isClient && greeting.run?.ageMs === 0
    const servingAt = isStarting ? this.#servingAt(greeting.brokerId) : undefined
    stream.write([this.#ownGreeting({ run, servingAt, refusal })])
    const mayBeCopy = servingAt !== undefined || (isStarting && this.moves.hasMoved(greeting))
    // An empty broker adopts the generation in the response, and calls again.
    const { clusterId, fence } = this.#options
    const willAdopt =
      greeting.standing === 'empty' &&
      greeting.clusterId === clusterId &&
      isLater(fence?.claim.lineage ?? '', greeting.lineage ?? '')
    if (willAdopt || refusal !== undefined) stream.end()
    else if (foreign !== undefined) this.#reject(stream, foreign)
    else if (greeting.isClient) this.#handToClients(stream)
    else if (this.#hasOwnId(greeting)) {
      stream.end()
      this.#sameId.met(run, greeting, 'called')
    } else if (mayBeCopy && greeting.standing === 'started') {
      // If the caller is no copy, it calls again once it listens.
      stream.end()
    } else {
      this.#called(greeting)
      this.onIncomingPeer?.(greeting)
      this.#connected(greeting)
      // After a recovery, the leader may be a broker that the settings do not name.
      if (
        greeting.lineage &&
        !this.#isVoter(greeting.brokerId) &&
        this.#quorum?.controllerId === -1
      )
        this.#quorum.leaderReported(greeting.brokerId)
      onStream(stream)
    }
  }

  /** A copy must not fence this broker either, after `klamm recover`. */
  #refusalOf(greeting: Greeting, stream: ByteStream): Refusal | undefined {
    const { clusterId, brokerId, lineage = '', isUnlisted, isClient, run } = greeting
    const own = this.#options.fence?.claim.lineage ?? ''
    if (clusterId !== this.#options.clusterId || this.#certificateError(brokerId, stream)) return
    if (lineage !== own && !(isUnlisted && isLater(lineage, own))) return
    // Their ages decide, except that a copy from another environment must never win.
    const isTwin = lineage === own && !isClient && this.#hasOwnId(greeting)
    return isTwin && (!isUnlisted || run?.ageMs === 0) ? undefined : this.moves.refusalOf(greeting)
  }

  get #run(): Run {
    const { run } = this.#sameId
    return run.ageMs > 0 && this.moves.ownRefusal !== undefined ? { ...run, isRefused: true } : run
  }

  #servingAt(brokerId: number): Greeting['servingAt'] {
    const quorum = this.#quorum
    if (!quorum?.image.cluster.isUnfenced(brokerId)) return undefined
    const address = registeredAddress(quorum, brokerId)
    return address?.kind === 'tcp' ? address : undefined
  }

  #hasOwnId({ brokerId, standing }: Greeting): boolean {
    const areStarted = standing === 'started' && this.standing === 'started'
    return areStarted && brokerId === this.#options.brokerId
  }

  /** An attempt to reach the caller at its previous address could take until it times out. */
  #called({ brokerId, address }: Greeting): void {
    this.learn(brokerId, address)
    const now = addressText(address)
    for (const [attempt, target] of this.#attempts) {
      if (target.brokerId !== brokerId || target.address === now) continue
      attempt.abort(new NetworkError('unreachable', `broker ${brokerId} has moved to ${now}`))
    }
  }

  #connected(greeting: Greeting): void {
    if (greeting.standing !== 'started' || this.standing !== 'started') return
    this.#options.fence?.settle?.()
    this.onConnected?.(greeting)
  }

  async #onGuest(stream: ByteStream, { wants, from }: GuestRequest): Promise<void> {
    if (this.#options.fence?.claim.isFenced) return stream.end()
    // A guest states no id, but its certificate must be that of some broker.
    const ids = [stream.certificateName, stream.certificateAlias].join().match(/\d+/g) ?? ['-1']
    const errors = ids.map(id => this.#certificateError(Number(id), stream))
    const [first] = errors
    if (first !== undefined && !errors.includes(undefined)) return this.#reject(stream, first)
    if (from !== undefined) this.list(from)
    const isClient = wants === 'client'
    if (isClient && this.#onClient === undefined) return stream.end()
    const reply = memberReply(this.#options, this.#quorum, id => this.#addresses.findListed(id))
    // Without an id, the guest asks again.
    const assignedId =
      wants === 'admit' ? await this.#quorum?.assignBrokerId().catch(() => undefined) : undefined
    stream.write([guestFrame({ ...reply, assignedId })])
    if (isClient) this.#handToClients(stream)
    else stream.end()
  }

  #handToClients(stream: ByteStream): void {
    if (this.#onClient === undefined) stream.end()
    else this.#onClient(stream)
  }

  #reject(stream: ByteStream, error: NetworkError): void {
    const { log } = this.#options
    this.#refusals.log(others =>
      log.warn('rejected a broker with the wrong cluster id, generation or certificate', {
        error,
        others,
      }),
    )
    stream.end()
  }

  /**
   * Makes `connect` retry for a short time if another voter is not ready yet. Call this when all
   * voters start at the same time. Without the retries, the first voter to start could not deliver
   * its vote requests.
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
        const { stream, greeting } = await this.#connectToBroker(address, signal)
        this.#connected(greeting)
        if (greeting.standing === 'started' || clock.monotonicMs() >= untilMs) return stream
        // The peer is still bootstrapping, so it is about to close this connection. Try again.
        stream.destroy()
      } catch (error) {
        const isAbsent = error instanceof NetworkError && error.code === 'refused'
        if (!isAbsent || clock.monotonicMs() >= untilMs) throw error
      }
      await clock.sleep(starting.pauseMs, signal)
    }
  }

  /** Fetches another broker's bootstrap state. Rejects with NetworkError if it is unreachable. */
  async fetchBootstrapState(brokerId: number, signal?: AbortSignal): Promise<BootstrapState> {
    const { stream, greeting } = await this.#connectToBroker({ kind: 'peer', brokerId }, signal)
    stream.destroy()
    return greeting.standing
  }

  /** The addresses of the other brokers that are configured, registered or have connected. */
  knownAddresses(): Address[] {
    const { contacts, brokerId } = this.#options
    const registered = this.#quorum?.image.cluster.brokers.keys() ?? []
    const ids = new Set([...contacts.keys(), ...registered, ...this.#addresses.brokerIds])
    return [...ids].flatMap(id => (id === brokerId ? [] : (this.#addresses.find(id) ?? [])))
  }

  /** Connects only so that both sides check their generations and ids. Silence is no error. */
  async exchangeGreetings(address: Address, signal: AbortSignal): Promise<void> {
    const isUnlisted = this.moves.isRegistered(address) && !this.#addresses.isListed(address)
    const servingAt = await this.#checkPeer(address, { isUnlisted }, signal)
    if (servingAt !== undefined) await this.#checkPeer(servingAt, { isUnlisted: true }, signal)
  }

  /**
   * Looks for another process with this broker's id and generation, and resolves with how long it
   * has listened. It calls like a broker that is starting, which the other reports and outlasts.
   */
  async findOwnId(
    address: Address,
    signal: AbortSignal,
  ): Promise<Run | 'other' | 'refused' | 'silent'> {
    const { clusterId, brokerId, fence } = this.#options
    const run = { ...this.#sameId.run, ageMs: 0 }
    try {
      const { stream, greeting } = await this.#exchange(address, { isUnlisted: true, run }, signal)
      const isPeer =
        greeting.clusterId === clusterId &&
        (greeting.lineage ?? '') === (fence?.claim.lineage ?? '') &&
        this.#certificateError(brokerId, stream) === undefined
      stream.destroy()
      if (!isPeer || !this.#hasOwnId(greeting) || greeting.run?.token === run.token) return 'other'
      // A copy that waits for its original gives way.
      return greeting.run === undefined || greeting.run.isRefused ? 'other' : greeting.run
    } catch (error) {
      if (!(error instanceof NetworkError) && !signal.aborted) throw error
      return error instanceof NetworkError && error.code === 'refused' ? 'refused' : 'silent'
    }
  }

  /** Resolves with the address at which the peer believes this broker to serve. */
  async #checkPeer(
    address: Address,
    call: Call,
    signal: AbortSignal,
  ): Promise<Address | undefined> {
    try {
      const { stream, greeting, run } = await this.#exchange(address, call, signal)
      const foreign = this.#identityError(greeting, stream)
      stream.destroy()
      if (foreign !== undefined) return undefined
      if (!call.isUnlisted) this.list(greeting.address)
      const isAccepted = this.moves.replied(greeting) === undefined
      if (isAccepted && this.#hasOwnId(greeting)) this.#sameId.met(run, greeting, 'caller')
      return greeting.servingAt
    } catch (error) {
      if (!(error instanceof NetworkError) && !signal.aborted) throw error
      return undefined
    }
  }

  async #connectToBroker(
    address: Address,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly stream: ByteStream; readonly greeting: Greeting }> {
    const brokerId = address.kind === 'peer' ? address.brokerId : -1
    const found = this.#addresses.find(brokerId)
    const attempt = new AbortController()
    const onAbort = (): void => attempt.abort(signal?.reason)
    signal?.throwIfAborted()
    signal?.addEventListener('abort', onAbort)
    try {
      if (found === undefined) {
        throw new NetworkError('unreachable', `no address is known for ${addressText(address)}`)
      }
      this.#attempts.set(attempt, { brokerId, address: addressText(found) })
      const isUnlisted = !this.#addresses.isListed(found)
      const { stream, greeting } = await this.#greet(found, { isUnlisted }, attempt.signal)
      if (greeting.brokerId === brokerId) {
        this.#problems.delete(brokerId)
        return { stream, greeting }
      }
      stream.destroy()
      const who = `${addressText(found)} is broker ${greeting.brokerId}, expected ${brokerId}`
      throw new NetworkError('unreachable', who)
    } catch (error) {
      if (found !== undefined) this.#addresses.failed(brokerId, found)
      for (const id of this.#problems.keys()) if (!this.#isVoter(id)) this.#problems.delete(id)
      if (this.#isVoter(brokerId) && error instanceof Error)
        this.#problems.set(brokerId, error.message)
      throw error
    } finally {
      this.#attempts.delete(attempt)
      signal?.removeEventListener('abort', onAbort)
    }
  }

  async #greet(
    address: Address,
    call: Call,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly stream: ByteStream; readonly greeting: Greeting }> {
    const sent = this.#options.fence?.claim.lineage
    const { stream, greeting } = await this.#exchange(address, call, signal).catch(error => {
      if (error instanceof NetworkError && error.code === 'tls') this.#logConnectFailure(error)
      throw error
    })
    const foreign = this.#identityError(greeting, stream)
    const hasAdopted = foreign === undefined && sent !== this.#options.fence?.claim.lineage
    const refusal = foreign === undefined ? this.moves.replied(greeting) : undefined
    if ((foreign ?? refusal) === undefined && !hasAdopted) return { stream, greeting }
    stream.destroy()
    if (refusal !== undefined) throw new NetworkError('unreachable', refusal)
    // The other side has rejected the generation that this broker had a moment ago.
    if (foreign === undefined) return this.#greet(address, call, signal)
    this.#logConnectFailure(foreign)
    throw foreign
  }

  async #exchange(
    address: Address,
    call: Call,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly stream: ByteStream; readonly greeting: Greeting; readonly run: Run }> {
    const stream = await this.#options.sockets.connect(address, signal)
    try {
      const run = call.run ?? this.#run
      const own = this.#ownGreeting({ ...call, run, lastRun: this.moves.lastRun })
      const greeted = receiveFirstFrame(stream, readGreeting, this.#options.clock, signal)
      stream.write([own])
      return { stream, greeting: await greeted, run }
    } catch (error) {
      stream.destroy()
      throw error
    }
  }

  #logConnectFailure(error: NetworkError): void {
    const { log } = this.#options
    this.#connectFailureLog.log(others => log.warn('cannot connect to a broker', { error, others }))
  }

  #isVoter(brokerId: number): boolean {
    const voters = this.#quorum?.status.configuration.voters ?? []
    return this.#options.contacts.has(brokerId) || voters.some(({ nodeId }) => nodeId === brokerId)
  }

  /** May change this broker's generation, or fence it. */
  #identityError(greeting: Greeting, stream: ByteStream): NetworkError | undefined {
    const { clusterId, brokerId } = greeting
    const { clusterId: own, fence } = this.#options
    const from = stream.remoteAddress
    if (clusterId !== own) {
      const message = `the broker at ${from} belongs to cluster ${clusterId}, expected ${own}`
      return new NetworkError('unreachable', message)
    }
    const impostor = this.#certificateError(brokerId, stream)
    const problem = impostor === undefined ? fence?.check(greeting) : undefined
    if (problem === undefined) return impostor
    return new NetworkError('unreachable', `broker ${brokerId} at ${from} ${problem}`)
  }

  #certificateError(
    brokerId: number,
    { remoteAddress: from, certificateName, certificateAlias }: ByteStream,
  ): NetworkError | undefined {
    const expected = this.#options.certificateName?.replaceAll('{id}', `${brokerId}`)
    if (expected === undefined || [certificateName, certificateAlias].includes(expected))
      return undefined
    const message =
      `${from} claims to be broker ${brokerId}, ` +
      `but the name in its certificate is ${certificateName ?? 'missing'}`
    return new NetworkError('unreachable', message)
  }

  #ownGreeting(more: Partial<Greeting>): Uint8Array {
    const { clusterId, brokerId, fence, contacts, advertised: address } = this.#options
    const mayObject = !more.isClient && contacts.size > 0 && !contacts.has(brokerId)
    const hasRecords = (mayObject && this.#quorum?.lacksRecords === false) || undefined
    const own = { clusterId, brokerId, address, standing: this.standing, hasRecords }
    return greetingFrame({ ...own, ...more, ...fence?.claim })
  }
}
