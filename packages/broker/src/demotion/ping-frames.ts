// The one-way frames with which brokers measure each other: the length, the API key, and a list of
// 64-bit floats. A response has only the sender and the id. A later release may append numbers to a
// ping.

import { Buffer } from 'node:buffer'
import { pingKey } from '../request/dispatch.ts'
import type { Reading } from './core/delays.ts'
import type { Ping } from './core/peer-view.ts'

export type Pong = Pick<Ping, 'from' | 'id'>

/** How many numbers a response has, a ping before its links, and each link. */
const counts = { pong: 2, ping: 12, link: 5 }

export function encodePing(message: Ping | Pong): Uint8Array {
  const numbers = [message.from, message.id]
  if ('measurements' in message) {
    const { cpu, busyPercent, disk, links, lacksLease } = message.measurements
    numbers.push(Number(message.isInUse), message.demotedAtOffset, busyPercent)
    numbers.push(...numbersOf(cpu), ...numbersOf(disk), links.length)
    for (const link of links) numbers.push(link.peerId, link.shortestMs, ...numbersOf(link))
    numbers.push(Number(message.wantsComparison))
    if (lacksLease) numbers.push(1)
  }
  const bytes = Buffer.alloc(6 + 8 * numbers.length)
  let at = bytes.writeInt16BE(pingKey, bytes.writeInt32BE(bytes.length - 4))
  for (const each of numbers) at = bytes.writeDoubleBE(each, at)
  return bytes
}

/** Decodes a frame that starts at the API key. Undefined if it is malformed. */
export function decodePing(frame: Uint8Array): Ping | Pong | undefined {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength)
  const count = (frame.byteLength - 2) / 8
  if (!Number.isInteger(count)) return undefined
  if (count !== counts.pong && count < counts.ping) return undefined
  let [read, isValid] = [0, true]
  const next = (): number => {
    const value = view.getFloat64(2 + 8 * read++)
    isValid &&= Number.isSafeInteger(value) && value >= -1
    return value
  }
  const reading = (): Reading => ({ stalledMs: next(), sustainedMs: next(), usualMs: next() })
  const pong = { from: next(), id: next() }
  if (count === counts.pong) return isValid ? pong : undefined
  const head = { ...pong, isInUse: next() === 1, demotedAtOffset: next() }
  const own = { busyPercent: next(), cpu: reading(), disk: reading() }
  const length = next()
  if (!isValid || count <= counts.ping + length * counts.link) return undefined
  const links = Array.from({ length }, () => ({ peerId: next(), shortestMs: next(), ...reading() }))
  const wantsComparison = next() === 1
  const lease = read < count && next() === 1 && { lacksLease: true }
  return isValid
    ? { ...head, wantsComparison, measurements: { ...own, ...lease, links } }
    : undefined
}

function numbersOf({ stalledMs, sustainedMs, usualMs }: Reading): number[] {
  return [stalledMs, sustainedMs, usualMs]
}
