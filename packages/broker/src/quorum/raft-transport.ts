// Sends Raft packets over the inter-broker network as one-way frames with a private API key.
// Packets are lost when a connection breaks.

import { putInt32 } from '@klamm/base'
import type { Logger } from '@klamm/base/env'
import { decodePacket, encodePacket, type Packet, RaftDecodeError } from '@klamm/raft'
import type { PeerChannels } from '../network/peer-channels.ts'
import { raftMessageKey } from '../request/dispatch.ts'

/** Encodes a packet as a frame, which consists of the length, the API key and the packet. */
export function frameOf(packet: Packet): readonly Uint8Array[] {
  const body = encodePacket(packet)
  const head = new Uint8Array(6)
  putInt32(head, 0, 2 + body.byteLength)
  head[4] = raftMessageKey >> 8
  head[5] = raftMessageKey
  return [head, body]
}

/**
 * Decodes a frame that starts at the API key. If it is malformed, logs a warning and returns
 * undefined.
 */
export function packetOf(frame: Uint8Array, log: Logger): Packet | undefined {
  try {
    return decodePacket(frame.subarray(2))
  } catch (error) {
    if (!(error instanceof RaftDecodeError)) throw error
    log.warn('dropped a malformed Raft packet from a peer', { error })
    return undefined
  }
}

export function sendPacket(peers: PeerChannels, packet: Packet): void {
  peers.to(packet.to.nodeId).post(frameOf(packet))
}
