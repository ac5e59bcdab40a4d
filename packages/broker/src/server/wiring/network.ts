// Constructs the broker's connections: listeners for clients, and channels to the other brokers.

import { untilAborted } from '@klamm/base/env'
import { peerListener } from '../../config/listeners.ts'
import { tuningOf } from '../../config/tuning.ts'
import { ControllerChannel } from '../../network/controller-channel.ts'
import { PeerChannels, type SendToBroker } from '../../network/peer-channels.ts'
import { Authenticator } from '../../security/authentication/authenticator.ts'
import { BrokerListeners } from '../broker-listeners.ts'
import type { WiringContext } from './context.ts'

export function createListeners(context: WiringContext): BrokerListeners {
  const { env, options, times, sizes, image, layers } = context
  const { brokerId, listeners, inProcessNetwork, config } = options
  const { clock, log, secrets } = env
  return new BrokerListeners({
    env,
    brokerId,
    listeners,
    inProcessNetwork,
    // In a cluster that spans several hosts, in-process clients reach the other brokers through
    // those brokers' inter-broker endpoints.
    inProcessListenerName: options.peerEndpoint && peerListener,
    authenticator: new Authenticator({
      config,
      clock,
      log,
      secrets,
      tokenChecks: new Map(listeners.map(listener => [listener.name, listener])),
      users: () => image().users,
    }),
    layers,
    memory: context.memory,
    tuning: tuningOf(options),
    maxRequestBytes: sizes.requestBytes,
    quotaWindowSeconds: times.quotaWindowSeconds,
    mutationWindowSeconds: times.mutationWindowSeconds,
  })
}

export function createPeerChannels(context: WiringContext): PeerChannels {
  const { env, options, later, onFailure } = context
  return new PeerChannels({
    network: env.peers,
    buffers: env.buffers,
    clock: env.clock,
    log: env.log,
    clientId: `broker-${options.brokerId}`,
    onLost: (brokerId, isTimeout) => {
      if (!isTimeout) later.quorum.connectionClosed(brokerId)
      later.quorum.connectionLost(brokerId).catch(onFailure)
    },
  })
}

export function createControllerChannel(
  { env, options, later, stopping }: WiringContext,
  peers: PeerChannels,
): ControllerChannel {
  return new ControllerChannel({
    brokerId: options.brokerId,
    clock: env.clock,
    random: env.random.fork('controller channel'),
    peers,
    controllerId: () => later.quorum.controllerId,
    local: (schema, version, body) => later.dispatch.call(schema, version, body, stopping),
  })
}

/** A request to this broker ends with its signal like any other, although its handler may go on. */
export function brokerSender({ options, later }: WiringContext, peers: PeerChannels): SendToBroker {
  return (brokerId, schema, version, request, signal) =>
    brokerId === options.brokerId
      ? untilAborted(later.dispatch.call(schema, version, request, signal), signal)
      : peers.to(brokerId).request(schema, version, request, signal, { mayAbandon: true })
}
