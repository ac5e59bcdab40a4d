// Makes the first connection to a cluster. If nothing listens at its address, the command fails
// immediately; transient errors are retried until --timeout.

import { NetworkError } from '@klamm/base/env'
import { nodeClock, systemCode } from '@klamm/base/node'
import { type Admin, KafkaError } from '@klamm/client'
import type { PeerLogin } from './peer-login.ts'
import { brokerCredentialsVariable } from './variables.ts'

interface ConnectOptions {
  readonly brokers: string
  /** The value of --timeout, in seconds. */
  readonly timeout: number
  /** Also retry while connections are refused: the cluster may be starting. */
  readonly isWaiting?: boolean | undefined
  /** Accept a peer port whose broker has not been ready yet. */
  readonly mayBeStarting?: boolean
  /** Set if `brokers` are peer ports. */
  readonly peers?: PeerLogin | undefined
}

/** Thrown by `connect` if the addresses are peer ports, which `login` gets into. */
export class PeerPortFound extends Error {
  override readonly name = 'PeerPortFound'
  readonly login: PeerLogin

  constructor(login: PeerLogin) {
    super('the address is a peer port')
    this.login = login
  }
}

/** How a connection to a peer port fails if the client takes it for a client listener. */
const maybePeerPort = /requires TLS|before the first response|handshake failure/

/**
 * Connects `admin` to the cluster. On failure, rejects with a KafkaError whose message gives the
 * address and says what to do.
 */
export async function connect(admin: Admin, options: ConnectOptions): Promise<void> {
  const deadlineMs = nodeClock.monotonicMs() + options.timeout * 1_000
  let lastFailure: KafkaError | undefined
  let hasProbed = false
  for (let timeoutMs = options.timeout * 1_000; timeoutMs > 0;) {
    try {
      // This loop needs no delay of its own: the client backs off between attempts.
      return await admin.connect({ timeoutMs, failFast: true })
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      const { peers, brokers } = options
      if (peers && options.mayBeStarting && error.message.includes('is not ready')) return
      const clearer = peers && (await import('./peer-client.ts')).peerError(error, peers, brokers)
      if (clearer !== undefined) throw clearer
      if (peers === undefined && !hasProbed && maybePeerPort.test(error.message)) {
        hasProbed = true
        await rejectPeerPort(brokers)
      }
      if (!error.retriable) throw error
      if (error.code !== 'ERR_REQUEST_TIMEOUT') lastFailure = error
      if (options.isWaiting !== true && unreachableMessage(error, options) !== undefined) break
    }
    timeoutMs = Math.floor(deadlineMs - nodeClock.monotonicMs())
  }
  const message = unreachableMessage(lastFailure, options) ?? noResponse(options, lastFailure)
  throw new KafkaError('ERR_CONNECTION', message, { cause: lastFailure })
}

async function rejectPeerPort(brokers: string): Promise<void> {
  const { loginForPeerPort } = await import('./peer-client.ts')
  const { peerLoginOf } = await import('./peer-login.ts')
  const ambient = brokerCredentialsVariable() === undefined ? undefined : peerLoginOf({})
  const login = await loginForPeerPort(brokers, ambient)
  if (login !== undefined) throw new PeerPortFound(login)
}

/**
 * Returns the error message for a cluster that did not respond, or could not be reached, before
 * --timeout expired.
 */
export function noResponse({ brokers, timeout }: ConnectOptions, last?: KafkaError): string {
  const isInformative = last !== undefined && last.code !== 'ERR_REQUEST_TIMEOUT'
  const detail = isInformative ? `; last error: ${last.message}` : ''
  return `no response from the cluster at ${brokers} within ${timeout} s (--timeout)${detail}`
}

/**
 * Returns an error message if every address refused the connection or failed its DNS lookup, and
 * undefined otherwise.
 */
function unreachableMessage(
  error: unknown,
  { brokers, peers }: ConnectOptions,
): string | undefined {
  const reasons = new Set(reasonsOf(error))
  if (reasons.has(undefined)) return undefined
  const usual = reasons.has('connection refused')
    ? 'Start a local cluster with `klamm up`, or give the address of yours with -b or KLAMM_BROKERS'
    : 'Check the address in -b or KLAMM_BROKERS; `klamm up` starts a local cluster'
  const advice = peers
    ? 'Give the peer address of an instance that runs a broker with -b or KLAMM_BROKERS'
    : usual
  return `cannot connect to ${brokers}: ${[...reasons].join(', ')}. ${advice}`
}

/** Returns one failure reason for each address that was tried. */
function reasonsOf(error: unknown): ('connection refused' | 'host not found' | undefined)[] {
  if (error instanceof AggregateError) return error.errors.flatMap(reasonsOf)
  if (!(error instanceof NetworkError)) {
    return error instanceof Error ? reasonsOf(error.cause) : [undefined]
  }
  if (error.code === 'refused') return ['connection refused']
  const code = systemCode(error.cause)
  return [code === 'ENOTFOUND' || code === 'EAI_AGAIN' ? 'host not found' : undefined]
}
