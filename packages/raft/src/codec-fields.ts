// Converts the fields of messages to and from plain MessagePack values.

import { uuidFromBytes, uuidToBytes } from '@klamm/base'
import type { Configuration, Entry, VoterId } from './types.ts'

/** Malformed bytes from a peer. */
export class RaftDecodeError extends Error {
  override readonly name = 'RaftDecodeError'
}

/**
 * The codec of one field. `unpack` throws `RaftDecodeError` on a value that `pack` cannot produce.
 */
export interface Field<T> {
  pack(value: T): unknown
  unpack(wire: unknown): T
}

/** A non-negative integer: a term, index, size or id. */
export const count: Field<number> = {
  pack: value => value,
  unpack: wire => {
    if (typeof wire === 'number' && Number.isSafeInteger(wire) && wire >= 0) return wire
    throw new RaftDecodeError('a term, index, size or id must be a non-negative integer')
  },
}

export const flag: Field<boolean> = {
  pack: value => value,
  unpack: wire => {
    if (typeof wire === 'boolean') return wire
    throw new RaftDecodeError('a flag field must be a boolean')
  },
}

/**
 * Decoding copies the bytes, so the result neither retains the network buffer nor changes with it.
 */
export const bytes: Field<Uint8Array> = {
  pack: value => value,
  unpack: wire => {
    if (wire instanceof Uint8Array) return new Uint8Array(wire)
    throw new RaftDecodeError('a bytes field must be a byte string')
  },
}

/** Cache of packed voter ids. Every packet contains two ids, and there are few distinct ids. */
const packedVoters = new WeakMap<VoterId, readonly unknown[]>()

export const voter: Field<VoterId> = {
  pack: value =>
    packedVoters.getOrInsertComputed(value, () => [value.nodeId, uuidToBytes(value.directoryId)]),
  unpack: wire => {
    const [nodeId, id] = items(wire, 2)
    if (!(id instanceof Uint8Array && id.length === 16)) {
      throw new RaftDecodeError('a directory id must be 16 bytes')
    }
    return { nodeId: count.unpack(nodeId), directoryId: uuidFromBytes(id) }
  },
}

export const optionalVoter: Field<VoterId | undefined> = {
  pack: value => (value === undefined ? null : voter.pack(value)),
  unpack: wire => (wire === null ? undefined : voter.unpack(wire)),
}

export const configuration: Field<Configuration> = {
  pack: value => value.voters.map(id => voter.pack(id)),
  unpack: wire => ({ voters: items(wire).map(id => voter.unpack(id)) }),
}

const entryKinds = { normal: 0, config: 1, noop: 2 } as const satisfies Record<
  Entry['kind'],
  number
>

const entry: Field<Entry> = {
  pack: value => [entryKinds[value.kind], value.term, value.index, entryPayload(value)],
  unpack: wire => {
    const [kind, wireTerm, wireIndex, payload] = items(wire, 4)
    const term = count.unpack(wireTerm)
    const index = count.unpack(wireIndex)
    switch (kind) {
      case entryKinds.normal:
        return { kind: 'normal', term, index, data: bytes.unpack(payload) }
      case entryKinds.config:
        return { kind: 'config', term, index, configuration: configuration.unpack(payload) }
      case entryKinds.noop:
        return { kind: 'noop', term, index }
      default:
        throw new RaftDecodeError('unknown log entry kind')
    }
  },
}

export const entries: Field<readonly Entry[]> = {
  pack: value => value.map(one => entry.pack(one)),
  unpack: wire => items(wire).map(one => entry.unpack(one)),
}

/**
 * Returns `wire` after checking that it is an array and, if `length` is given, that it has exactly
 * that many items.
 */
export function items(wire: unknown, length?: number): readonly unknown[] {
  if (!Array.isArray(wire) || (length !== undefined && wire.length !== length)) {
    throw new RaftDecodeError(
      `expected an array${length === undefined ? '' : ` of ${length} items`}`,
    )
  }
  return wire
}

function entryPayload(value: Entry): unknown {
  if (value.kind === 'normal') return bytes.pack(value.data)
  return value.kind === 'config' ? configuration.pack(value.configuration) : null
}
