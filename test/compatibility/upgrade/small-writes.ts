// Shows from outside whether brokers use push replication and the journal.

import { globSync } from 'node:fs'
import { join } from 'node:path'
import { decodeProgress } from '../../../packages/broker/src/replication/push-frames.ts'
import { pushProgressKey } from '../../../packages/broker/src/request/dispatch.ts'
import type { ProxyNetwork } from '../../chaos/proxy-network.ts'

export function hasJournal(directory: string, brokerId: number): boolean {
  return globSync('segment-*/journal-*', { cwd: join(directory, `broker-${brokerId}`) }).length > 0
}

/** The brokers that have sent any frame of push replication, and those that acknowledged a push. */
export function watchPushes(network: ProxyNetwork) {
  const seen = { senders: new Set<number>(), acknowledgers: new Set<number>() }
  network.onSent = (from, chunk) => {
    const isOneFrame = chunk.length > 6 && chunk.readInt32BE() === chunk.length - 4
    if (!isOneFrame || chunk.readInt16BE(4) !== pushProgressKey) return
    seen.senders.add(from)
    const { messages } = decodeProgress(chunk.subarray(4))
    if (messages.some(({ kind }) => kind === 'ack')) seen.acknowledgers.add(from)
  }
  return seen
}
