// Opens one connection after another to a broker, and sends valid requests, nonsensical requests
// and malformed bytes. The broker must respond to every well-formed request, whatever it contains.

import type { Random } from '@klamm/base'
import { type Address, type ByteStream, type Env, tlsMismatchAlert } from '@klamm/base/env'
import { decodeResponse, EndTxn, encodeRequest, FrameReader, Produce } from '@klamm/protocol'
import { Violation } from '../simulation/violation.ts'
import { type QueueNames, QueueRequests } from './queue-requests.ts'
import {
  damaged,
  type FuzzedRequest,
  randomRequest,
  rememberProducer,
  type Vocabulary,
  waitsForOthers,
} from './requests.ts'

export interface AttackerOptions {
  readonly env: Env
  readonly address: Address
  readonly random: Random
  readonly vocabulary: Vocabulary
  /** Set for an attacker that sends requests for this queue instead of random ones. */
  readonly queue: QueueNames | undefined
  readonly tally: Tally
  readonly isAlive: () => boolean
}

export interface Tally {
  frames: number
  answers: number
  /** Connections that the broker closed. */
  refused: number
  /** Offset ranges that share fetches delivered. */
  acquired: number
  readonly violations: Violation[]
}

/** The response timeout, in ms. It is longer than the wait times in ordinary fuzzed requests. */
const patienceMs = 30_000
/** The probability that a frame is corrupted before it is sent. */
const harm = 0.3
/** The probability on a queue connection is lower, so that its share session lasts long enough. */
const queueHarm = 0.02
const maxFramesPerConnection = 40

export class Attacker {
  readonly #options: AttackerOptions

  constructor(options: AttackerOptions) {
    this.#options = options
  }

  /** Resolves after sending `frames` frames. Violations are added to the tally. */
  async attack(frames: number): Promise<void> {
    const { env, address, random, tally, isAlive } = this.#options
    for (let sent = 0; sent < frames && isAlive();) {
      const stream = await env.network.connect(address).catch(() => undefined)
      // The broker has crashed, which `fuzz` reports.
      if (stream === undefined) return
      const queue = this.#options.queue && new QueueRequests(random, this.#options.queue)
      const connection = new Connection(stream, tally, this.#options.vocabulary, queue)
      const count = 1 + random.below(maxFramesPerConnection)
      for (let i = 0; i < count && !connection.isClosed; i++) {
        sent += 1
        if (!(await this.#send(connection))) break
      }
      connection.close()
      tally.acquired += queue?.acquiredCount ?? 0
    }
  }

  /** Returns false if the connection should not be used again. */
  async #send(connection: Connection): Promise<boolean> {
    const { random, vocabulary, tally, env } = this.#options
    const request = connection.queue?.next() ?? randomRequest(random, vocabulary)
    tally.frames += 1
    if (random.chance(connection.queue ? queueHarm : harm)) {
      connection.write(damaged(random, bytesOf(request, tally.frames)))
      // The broker may now be waiting for the rest of a frame that will never arrive.
      return random.chance(0.5)
    }
    const answered = connection.ask(request, tally.frames)
    if (isSilent(request) || random.chance(0.3)) return true
    const late = env.clock.sleep(patienceMs).then(() => 'late' as const)
    if ((await Promise.race([answered, late])) !== 'late') return true
    if (connection.mayWait) return false
    const problem = `${describe(request)} got no response within ${patienceMs} ms`
    tally.violations.push(new Violation('RES-1', problem))
    return false
  }
}

function bytesOf({ schema, version, body }: FuzzedRequest, correlationId: number): Uint8Array {
  return Buffer.concat(encodeRequest(schema, version, correlationId, 'fuzz', body))
}

/** Whether the request has no response (Produce with acks=0). */
function isSilent({ schema, body }: FuzzedRequest): boolean {
  return schema === Produce && 'acks' in body && body.acks === 0
}

/**
 * A broker closes the connection to reject a Produce with acks=0, or an EndTxn of transaction
 * protocol v1 that arrives on a connection that its client has since replaced.
 */
function mayClose(request: FuzzedRequest): boolean {
  return isSilent(request) || (request.schema === EndTxn && request.version < 5)
}

function describe({ schema, version, body }: FuzzedRequest): string {
  return `${schema.name} v${version} ${JSON.stringify(body).slice(0, 2_000)}`
}

class Connection {
  readonly #stream: ByteStream
  readonly #waiting = new Map<number, { readonly request: FuzzedRequest; done(): void }>()
  /** True as long as no corrupt frame has been sent. */
  #isSane = true
  isClosed = false
  readonly queue: QueueRequests | undefined

  constructor(stream: ByteStream, tally: Tally, vocabulary: Vocabulary, queue?: QueueRequests) {
    this.queue = queue
    this.#stream = stream
    const frames = new FrameReader({})
    let isToldInTls: boolean | undefined
    stream.handle({
      onData: chunk => {
        // If a client's first bytes look like TLS, the broker sends a TLS alert and nothing else.
        // The first byte identifies the alert, because as a length prefix it would imply an
        // impossibly large response. The rest of the alert may arrive in later chunks.
        isToldInTls ??= chunk[0] === tlsMismatchAlert[0]
        if (isToldInTls) return
        frames.push(chunk)
        for (let frame = frames.next(); frame !== undefined; frame = frames.next()) {
          tally.answers += 1
          this.#answered(frame, tally, vocabulary)
        }
      },
      onClose: () => {
        if (!this.isClosed) this.#refused(tally)
        this.isClosed = true
        for (const { done } of this.#waiting.values()) done()
      },
    })
  }

  /**
   * Whether a response may be delayed indefinitely. Responses are sent in order, so one blocked
   * request or incomplete frame delays all later ones.
   */
  get mayWait(): boolean {
    const asked = [...this.#waiting.values()]
    return !this.#isSane || asked.some(({ request }) => waitsForOthers(request))
  }

  write(bytes: Uint8Array): void {
    this.#isSane = false
    this.#stream.write([bytes])
  }

  ask(request: FuzzedRequest, id: number): Promise<void> {
    return new Promise(done => {
      this.#waiting.set(id, { request, done })
      this.#stream.write([bytesOf(request, id)])
    })
  }

  close(): void {
    this.isClosed = true
    this.#stream.destroy()
  }

  #refused(tally: Tally): void {
    tally.refused += 1
    if (!this.#isSane || this.#waiting.values().some(({ request }) => mayClose(request))) return
    const asked = [...this.#waiting.values()].map(({ request }) => describe(request))
    tally.violations.push(
      new Violation('RES-1', `the broker disconnected instead of responding to ${asked}`),
    )
  }

  #answered(frame: Uint8Array, { violations }: Tally, vocabulary: Vocabulary): void {
    const id = new DataView(frame.buffer, frame.byteOffset).getInt32(0)
    const waiting = this.#waiting.get(id)
    if (waiting === undefined) {
      if (!this.#isSane) return
      violations.push(new Violation('RES-1', `a response has the unknown correlation id ${id}`))
      return
    }
    this.#waiting.delete(id)
    const { schema, version } = waiting.request
    waiting.done()
    try {
      const { body } = decodeResponse(schema, version, frame)
      rememberProducer(vocabulary, waiting.request, body)
      this.queue?.answered(waiting.request, body)
    } catch (error) {
      // After a corrupt frame, the broker may have parsed these bytes as part of another request.
      if (!this.#isSane) return
      const problem = `the response to ${describe(waiting.request)}: ${error}`
      violations.push(new Violation('RES-1', problem))
    }
  }
}
