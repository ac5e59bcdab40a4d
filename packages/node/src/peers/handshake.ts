// The handshake that opens a connection between brokers on different hosts. Each side sends one
// frame, called a greeting, with its broker id, its cluster id and its advertised address, which
// the other side may not know yet. The inter-broker protocol follows.

import type { Address } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import { isLineage } from '../directory/generation.ts'
import type { GenerationClaim } from './fence.ts'
import { jsonFrame } from './first-frame.ts'
import { privateFormat, privateReason } from './private-refusal.ts'

const formatVersion = 1

/**
 * A client that connects to the inter-broker port sends this value as its handshake version. A
 * broker sends `formatVersion`, so the receiver can tell the two apart.
 */
const clientFormat = 'client-1'

/**
 * How far a broker has come in forming a new cluster:
 * - `empty`: the broker's data directory is empty.
 * - `waiting`: the broker has seen that all other voters are new too, and is waiting to start.
 * - `started`: the broker has started at least once.
 */
export type BootstrapState = 'empty' | 'waiting' | 'started'

/** One run of a broker's process. */
export interface Run {
  /** Tells a process that it has called itself. */
  readonly token: string
  /** For how long it has listened, in ms; 0 before it does. */
  readonly ageMs: number
  /** Set while the others refuse it as a possible copy. */
  readonly isRefused?: boolean | undefined
}

/** The last run of a broker that its data directory knows of. */
export interface LastRun {
  readonly brokerEpoch: number
  /** Whether the directory has seen that run begin to shut down. */
  readonly isStopped: boolean
}

/** Why a broker at a new address is not accepted; see `moved-disks.ts`. */
export type Refusal = 'unlisted' | 'outdated'

export interface Greeting extends GenerationClaim {
  readonly clusterId: string
  readonly brokerId: number
  /** The advertised peer address. */
  readonly address: Address & { readonly kind: 'tcp' }
  readonly standing: BootstrapState
  /**
   * True if the sender is a client. A service that embeds a broker uses the peer network for its
   * clients too, and `brokerId` then names the embedded broker. After the handshake, the connection
   * switches to the Kafka client protocol.
   */
  readonly isClient?: boolean
  /** Absent from a client. */
  readonly run?: Run | undefined
  /** In the reply to a broker that does not listen yet: where its id is registered and unfenced. */
  readonly servingAt?: (Address & { readonly kind: 'tcp' }) | undefined
  /** Set if the caller knows the called address only from its metadata. */
  readonly isUnlisted?: boolean | undefined
  /** From a caller that has not registered since its start. */
  readonly lastRun?: LastRun | undefined
  /** Set if `voters` does not list the sender, and it has records, so the cluster is not new. */
  readonly hasRecords?: boolean | undefined
  /** In a reply after which the connection ends. */
  readonly refusal?: Refusal | undefined
}

/** Encodes a handshake message with a length prefix, like all inter-broker frames. */
export function greetingFrame({ address, isClient, ...who }: Greeting): Uint8Array {
  const { host, port } = address
  return jsonFrame({ klamm: isClient ? clientFormat : formatVersion, ...who, host, port })
}

/** Decodes the JSON of a handshake message. Throws DecodeError if it is invalid. */
export function readGreeting(value: unknown): Greeting {
  const { klamm, clusterId, brokerId, host, port, standing, lineage, isFenced } = Object(value)
  const { run, servingAt, isUnlisted, lastRun, refusal, hasRecords, founder } = Object(value)
  if (klamm === privateFormat) throw new DecodeError(privateReason)
  // No schema library: it would be the only use of one in a broker's thread, and take 2 MB.
  const isValid =
    [formatVersion, clientFormat].includes(klamm) &&
    isText(clusterId, 0, 100) &&
    isInteger(brokerId, 0) &&
    isText(host, 1, 255) &&
    isInteger(port, 1, 65_535) &&
    ['empty', 'waiting', 'started'].includes(standing) &&
    (lineage === undefined || (typeof lineage === 'string' && isLineage(lineage))) &&
    [undefined, true, false].includes(isFenced) &&
    (founder === undefined || isText(founder, 0, 100)) &&
    (run === undefined || (isText(run?.token, 1, 100) && isInteger(run.ageMs, 0))) &&
    (lastRun === undefined || isInteger(lastRun?.brokerEpoch, 0)) &&
    [undefined, 'unlisted', 'outdated'].includes(refusal) &&
    (servingAt === undefined ||
      (isText(servingAt?.host, 1, 255) && isInteger(servingAt.port, 1, 65_535)))
  if (!isValid) throw new DecodeError('invalid inter-broker handshake')
  const address = { kind: 'tcp', host, port } as const
  const claim = {
    ...(lineage !== undefined && { lineage }),
    ...(isFenced !== undefined && { isFenced }),
    ...(founder !== undefined && { founder }),
    ...(run && { run: { token: run.token, ageMs: run.ageMs, isRefused: run.isRefused === true } }),
    ...(isUnlisted === true && { isUnlisted }),
    ...(lastRun && {
      lastRun: { brokerEpoch: lastRun.brokerEpoch, isStopped: lastRun.isStopped === true },
    }),
    ...(hasRecords === true && { hasRecords }),
    ...(refusal && { refusal }),
    ...(servingAt && { servingAt: { ...address, host: servingAt.host, port: servingAt.port } }),
  }
  return { clusterId, brokerId, standing, ...claim, address, isClient: klamm === clientFormat }
}

function isText(value: unknown, minLength: number, maxLength: number): value is string {
  return typeof value === 'string' && isInteger(value.length, minLength, maxLength)
}

function isInteger(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
}
