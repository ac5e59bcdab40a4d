// The handshake of a guest: someone who has the peers' credentials, but need not have a broker id
// or know the cluster id. That is an instance that wants to join, or a client.

import type { Address, ByteStream, Clock, Network } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import { isLineage, type Lineage } from '../directory/generation.ts'
import { jsonFrame, receiveFirstFrame } from './first-frame.ts'
import { privateFormat, privateReason } from './private-refusal.ts'

const format = 'guest-1'

export type TcpAddress = Address & { readonly kind: 'tcp' }

/**
 * What a guest wants:
 * - `look`: only the reply.
 * - `admit`: a broker id, which only the controller assigns.
 * - `client`: to speak the Kafka protocol after the reply, with all permissions.
 */
export interface GuestRequest {
  readonly wants: 'look' | 'admit' | 'client'
  /** The guest's peer address, at which an instance without a cluster calls it back. */
  readonly from?: TcpAddress | undefined
  /** Set by `klamm cluster init`: for a few seconds, the instance may found a cluster. */
  readonly permitsFounding?: boolean
}

/** The reply of an instance whose data directory is empty. */
export interface NewcomerReply {
  readonly kind: 'newcomer'
  /** Random, and new at each start. It tells instances apart whatever their addresses are. */
  readonly token: string
  /** `founding` until it stores its ids or gives way; `joining` once it has seen a cluster. */
  readonly state: 'empty' | 'founding' | 'joining'
  /** The highest rank founds the cluster; 0 never does. */
  readonly rank: number
  /** What the instance is waiting for. Only in the reply to `permitsFounding`. */
  readonly reason?: string
}

export interface MemberReply {
  readonly kind: 'member'
  readonly clusterId: string
  readonly brokerId: number
  /** How often the cluster was recovered from a lost quorum. */
  readonly generation: number
  /** Which recoveries those were. Default: none. */
  readonly lineage?: Lineage | undefined
  /** The active controller, if the member knows of one. */
  readonly controller?: { readonly brokerId: number; readonly address: TcpAddress } | undefined
  /** Set by a member that has neither a controller nor a replica, such as a standby. */
  readonly lacksRecords?: boolean
  /** The guest's new broker id. */
  readonly assignedId?: number | undefined
}

export type GuestReply = NewcomerReply | MemberReply

export interface Visit {
  /** The caller closes it, or sets its handlers before the next turn of the event loop. */
  readonly stream: ByteStream
  readonly reply: GuestReply
}

/** Connects to a peer port as a guest. Rejects with NetworkError, or with `signal.reason`. */
export async function visit(
  { sockets, clock }: { readonly sockets: Network; readonly clock: Pick<Clock, 'setTimer'> },
  address: Address,
  request: GuestRequest,
  signal?: AbortSignal,
): Promise<Visit> {
  const stream = await sockets.connect(address, signal)
  try {
    signal?.throwIfAborted()
    const replied = receiveFirstFrame(stream, readReply, clock, signal)
    stream.write([guestFrame(request)])
    return { stream, reply: await replied }
  } catch (error) {
    stream.destroy()
    throw error
  }
}

export function guestFrame(message: GuestRequest | GuestReply): Uint8Array {
  return jsonFrame({ klamm: format, ...message })
}

/** Returns undefined if `value` is not from a guest. Throws DecodeError if it is malformed. */
export function readGuestRequest(value: unknown): GuestRequest | undefined {
  const { klamm, wants, from, permitsFounding } = Object(value)
  if (klamm !== format) return undefined
  check(wants === 'look' || wants === 'admit' || wants === 'client')
  return {
    wants,
    from: from === undefined ? undefined : readAddress(from),
    ...(permitsFounding === true && { permitsFounding }),
  }
}

function readReply(value: unknown): GuestReply {
  const { klamm, kind, ...fields } = Object(value)
  if (klamm === privateFormat) throw new DecodeError(privateReason)
  check(klamm === format && (kind === 'newcomer' || kind === 'member'))
  if (kind === 'newcomer') {
    const { token, state, rank, reason } = fields
    check(typeof token === 'string' && isCount(rank))
    check(state === 'empty' || state === 'founding' || state === 'joining')
    return { kind, token, state, rank, ...(typeof reason === 'string' && { reason }) }
  }
  const { clusterId, brokerId, generation, lineage, controller, assignedId } = fields
  check(isLineage(lineage ?? ''))
  check(typeof clusterId === 'string' && isCount(brokerId) && isCount(generation))
  check(isCount(assignedId ?? 0) && (controller === undefined || isCount(controller?.brokerId)))
  return {
    kind,
    clusterId,
    brokerId,
    generation,
    lineage: lineage ?? undefined,
    assignedId: assignedId ?? undefined,
    ...(fields.lacksRecords === true && { lacksRecords: true }),
    controller: controller && {
      brokerId: controller.brokerId,
      address: readAddress(controller.address),
    },
  }
}

function readAddress(value: unknown): TcpAddress {
  const { host, port } = Object(value)
  check(typeof host === 'string' && host !== '' && isCount(port) && port > 0 && port <= 65_535)
  return { kind: 'tcp', host, port }
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

function check(isValid: boolean): void {
  if (!isValid) throw new DecodeError('invalid handshake on the peer port')
}
