// The default broker of a worker thread, or of the process of a sandboxed BullMQ processor: its
// parent's cluster, through the parent's relay.

import { BroadcastChannel } from 'node:worker_threads'
import { ConfigError, Deadline, type Network, NetworkError, untilAborted } from '@klamm/base/env'
import { nodeClock, SocketNetwork } from '@klamm/base/node'
import { jsonFrame, receiveFirstFrame } from '@klamm/node/peers/first-frame'
import { brokerOver } from '../client-member.ts'
import type { ServiceBroker } from '../service-broker.ts'
import type { RelayContact, RelayRequest, RelayResponse } from './relay.ts'
import type { OfferMessage } from './thread-offer.ts'

/** A parent that has closed its broker does not respond. In ms. */
const responseTimeoutMs = 30_000

/** Rejects with ConfigError. */
export async function parentBroker(channelName: string): Promise<ServiceBroker> {
  const contact = await contactOf(channelName).catch((cause: Error) => {
    throw new ConfigError(`this thread cannot use a queue: ${cause.message}`, { cause })
  })
  // Each time, because the parent may have started another broker.
  return await brokerBehind(contact, signal => contactOf(channelName, signal))
}

export async function brokerBehind(
  contact: RelayContact,
  latest: (signal?: AbortSignal) => Promise<RelayContact> = async () => contact,
): Promise<ServiceBroker> {
  const { brokers, id, clusterId } = contact
  const sockets = new SocketNetwork()
  const connect: Network['connect'] = async (address, signal) => {
    const { path, token } = await latest(signal)
    const stream = await sockets.connect({ kind: 'unix', path }, signal)
    stream.unref?.()
    try {
      stream.write([jsonFrame({ token, address } satisfies RelayRequest)])
      const { problem } = await receiveFirstFrame<RelayResponse>(stream, Object, nodeClock, signal)
      if (problem !== undefined) throw new NetworkError('unreachable', problem)
      return stream
    } catch (error) {
      stream.destroy()
      throw error
    }
  }
  const network: Network = { connect, listen: sockets.listen.bind(sockets) }
  return await brokerOver({ brokers, network }, { name: "the thread's broker", id, clusterId })
}

/** Rejects with NetworkError, or with `signal.reason`. */
async function contactOf(channelName: string, signal?: AbortSignal): Promise<RelayContact> {
  const { promise, resolve, reject } = Promise.withResolvers<RelayContact>()
  using deadline = new Deadline(nodeClock, responseTimeoutMs, "the parent thread's broker", signal)
  const channel = new BroadcastChannel(channelName)
  channel.onmessage = event => {
    const message = (event as { data: OfferMessage }).data
    if (message.kind === 'contact') resolve(message)
    if (message.kind === 'failed') reject(new Error(message.problem))
  }
  channel.postMessage({ kind: 'request' } satisfies OfferMessage)
  try {
    return await untilAborted(promise, deadline.signal)
  } catch (cause) {
    signal?.throwIfAborted()
    throw new NetworkError('unreachable', (cause as Error).message, { cause })
  } finally {
    channel.close()
  }
}
