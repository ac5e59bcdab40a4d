// Encodes packets as MessagePack arrays. Decoding arbitrary bytes either returns a packet or throws
// `RaftDecodeError`.

import { Packr } from 'msgpackr'
import {
  bytes,
  configuration,
  count,
  entries,
  type Field,
  flag,
  items,
  optionalVoter,
  RaftDecodeError,
  voter,
} from './codec-fields.ts'
import type { Message, Packet } from './message.ts'
import { messagePackProblem } from './msgpack-guard.ts'

export { RaftDecodeError } from './codec-fields.ts'

/** The first item of every packet. A node rejects packets with a different version. */
const packetVersion = 1

/**
 * The maximum nesting depth of MessagePack arrays. A packet nests most deeply along this path:
 * packet, list of entries, entry, configuration, list of voters, voter.
 */
const depthMax = 6

/** Larger than any packet a node can send with the default limits. */
export const packetBytesMax = 64 * 1024 * 1024

type MessageOf<Kind extends Message['kind']> = Extract<Message, { readonly kind: Kind }>
type Layout<M> = {
  readonly [Name in Exclude<keyof M, 'kind' | 'term'>]: Field<M[Name]>
}

/**
 * For each kind of message, the number that identifies it on the wire and its fields in wire order.
 * The numbers are never reused.
 */
const layouts: {
  readonly [Kind in Message['kind']]: {
    readonly code: number
    readonly fields: Layout<MessageOf<Kind>>
  }
} = {
  preVote: { code: 1, fields: { candidateTerm: count, lastIndex: count, lastTerm: count } },
  preVoteResponse: {
    code: 2,
    fields: { candidateTerm: count, granted: flag, leader: optionalVoter },
  },
  vote: { code: 3, fields: { lastIndex: count, lastTerm: count, transfer: flag } },
  voteResponse: { code: 4, fields: { granted: flag } },
  append: { code: 5, fields: { prevIndex: count, prevTerm: count, commit: count, entries } },
  appendAccepted: { code: 6, fields: { matchIndex: count } },
  appendRejected: { code: 7, fields: { prevIndex: count, hintIndex: count, hintTerm: count } },
  heartbeat: { code: 8, fields: { commit: count, round: count } },
  heartbeatResponse: { code: 9, fields: { round: count } },
  snapshotChunk: {
    code: 10,
    fields: {
      snapshotIndex: count,
      snapshotTerm: count,
      configuration,
      totalBytes: count,
      offset: count,
      data: bytes,
    },
  },
  snapshotChunkResponse: { code: 11, fields: { snapshotIndex: count, offset: count } },
  timeoutNow: { code: 12, fields: {} },
  observe: { code: 13, fields: {} },
  observeResponse: { code: 14, fields: { leader: optionalVoter } },
}

interface CompiledLayout {
  readonly kind: string
  readonly code: number
  readonly fields: readonly { readonly name: string; readonly field: Field<unknown> }[]
}

/** The number of header items that precede the message fields in every packet. */
const headerItemCount = 5

const compiled = new Map<string, CompiledLayout>()
const byCode = new Map<number, CompiledLayout>()
for (const [kind, { code, fields }] of Object.entries(layouts)) {
  const named = Object.entries<Field<unknown>>(fields).map(([name, field]) => ({ name, field }))
  const layout = { kind, code, fields: named }
  compiled.set(kind, layout)
  byCode.set(code, layout)
}

export function encodePacket(packet: Packet): Uint8Array {
  const { from, message, to } = packet
  const layout = compiled.get(message.kind)
  if (layout === undefined) throw new RaftDecodeError(`cannot encode message kind ${message.kind}`)
  const wire = [packetVersion, layout.code, voter.pack(from), voter.pack(to), message.term]
  const values: Readonly<Record<string, unknown>> = { ...message }
  for (const { name, field } of layout.fields) wire.push(field.pack(values[name]))
  return pack(wire)
}

/** Throws `RaftDecodeError` on input that `encodePacket` cannot produce. */
export function decodePacket(encoded: Uint8Array, bytesMax = packetBytesMax): Packet {
  if (encoded.length > bytesMax)
    throw new RaftDecodeError(`packet is too large: ${encoded.length} bytes, limit ${bytesMax}`)
  const wire = items(unpack(encoded))
  const [version, code, from, to, term] = wire
  if (count.unpack(version) !== packetVersion)
    throw new RaftDecodeError(`packet version must be ${packetVersion}, got ${version}`)
  const layout = byCode.get(count.unpack(code))
  if (layout === undefined) throw new RaftDecodeError(`unknown message kind ${code}`)
  const { kind, fields } = layout
  if (wire.length !== headerItemCount + fields.length)
    throw new RaftDecodeError(`wrong number of fields in ${kind} message`)
  const message: Record<string, unknown> = { kind, term: count.unpack(term) }
  let next = headerItemCount
  for (const { name, field } of fields) message[name] = field.unpack(wire[next++])
  // The cast is safe: every field was checked against the layout of this message kind.
  const decoded: object = message
  return { from: voter.unpack(from), to: voter.unpack(to), message: decoded as Message }
}

const packr = new Packr({ useRecords: false, mapsAsObjects: false })

function pack(wire: unknown): Uint8Array {
  const packed: Uint8Array = packr.pack(wire)
  return new Uint8Array(packed.buffer, packed.byteOffset, packed.byteLength)
}

function unpack(encoded: Uint8Array): unknown {
  const problem = messagePackProblem(encoded, depthMax)
  if (problem !== undefined) throw new RaftDecodeError(problem)
  return packr.unpack(encoded)
}
