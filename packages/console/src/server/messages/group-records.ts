// Decodes the records of __consumer_offsets to JSON. A key says which type of record follows.

import { Buffer } from 'node:buffer'
import {
  consumerGroupRecordTypes,
  DecodeError,
  decodeAssignment,
  decodeCoordinatorKey,
  decodeGroupMetadataValue,
  decodeOffsetCommitValue,
  decodeSubscription,
  shareGroupRecordTypes,
} from '@klamm/protocol'
import type { Decoder } from './decoder.ts'

export const offsetsTopic = '__consumer_offsets'

const otherTypes = [consumerGroupRecordTypes, shareGroupRecordTypes].flatMap(types =>
  Object.values(types),
)

export const groupRecordDecoder: Decoder = {
  decode(record, part) {
    const bytes = record[part]
    if (record.key === null || bytes === null) return undefined
    try {
      const { key, decodeValue } = typeOf(record.key)
      const data = part === 'key' ? key : decodeValue(bytes)
      return { format: 'group-record', text: JSON.stringify(data, withHex) }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return { problem: `not a known group record: ${error.message}` }
    }
  },
}

/** Every key has its group as `groupId`, so that one filter finds all records of a group. */
function typeOf(bytes: Uint8Array): { key: object; decodeValue: (value: Uint8Array) => unknown } {
  const found = decodeCoordinatorKey(bytes)
  if (found.kind === 'offsetCommit') {
    const { group: groupId, topic, partition } = found
    return { key: { groupId, topic, partition, type: 'OffsetCommit' }, decodeValue: offsetIn }
  }
  if (found.kind === 'groupMetadata') {
    return { key: { groupId: found.group, type: 'GroupMetadata' }, decodeValue: groupIn }
  }
  const other = otherTypes.find(({ type }) => type === found.version)
  if (other === undefined) throw new DecodeError(`unknown record type ${found.version}`, 0)
  const key = { ...other.decodeKey(bytes), type: other.key.name.replace(/Key$/, '') }
  return { key, decodeValue: value => other.decodeValue(value) }
}

function offsetIn(bytes: Uint8Array): object {
  const { taggedExpireTimestamp = -1, expireTimestamp, ...rest } = decodeOffsetCommitValue(bytes)
  return { ...rest, expireTimestamp: Math.max(expireTimestamp, taggedExpireTimestamp) }
}

function groupIn(bytes: Uint8Array): object {
  const group = decodeGroupMetadataValue(bytes)
  if (group.protocolType !== 'consumer') return group
  const members = group.members.map(member => ({
    ...member,
    subscription: orBytes(decodeSubscription, member.subscription),
    assignment: orBytes(decodeAssignment, member.assignment),
  }))
  return { ...group, members }
}

/** Brokers store whatever a member sends, and an assignment is empty until the leader makes it. */
function orBytes(decode: (bytes: Uint8Array) => object, bytes: Uint8Array): object {
  try {
    return decode(bytes)
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    return bytes
  }
}

function withHex(this: Record<string, unknown>, key: string, converted: unknown): unknown {
  const value = this[key]
  return value instanceof Uint8Array ? `0x${Buffer.from(value).toString('hex')}` : converted
}
