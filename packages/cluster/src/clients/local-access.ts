// Describes how a cluster restricts access. Also provides client options for logging in as one of
// the cluster's users from the same process.
//
// These options connect over TCP. An in-process connection could not act as a particular user,
// because it always has full access.

import { addressText, type Network, NetworkError } from '@klamm/base/env'
import { isLoopback, localHostOf, SocketNetwork } from '@klamm/base/node'
import { type ListenerPlan, listenerValue } from '@klamm/broker/config'
import type { KafkaOptions, PasswordSasl } from '@klamm/client'
import { registryAddress } from '@klamm/node/config/registry-option'
import type { NodeOptions } from '@klamm/node/run/node-options'

export interface LocalAccess {
  /** False if other hosts can connect to a broker. */
  readonly isLoopbackOnly: boolean
  /** True if clients authenticate or the static config enforces ACLs. */
  readonly isRestricted: boolean
  /** Undefined unless a listener accepts passwords. */
  readonly login: PasswordLogin | undefined
  /** The bind addresses of the schema registry. */
  readonly registryUrls: readonly string[]
}

export interface PasswordLogin {
  readonly mechanism: PasswordSasl['mechanism']
  readonly options: Pick<KafkaOptions, 'brokers' | 'env'>
}

/** In order of preference. */
const mechanisms = ['scram-sha-512', 'scram-sha-256', 'plain'] as const

export function localAccessOf(nodes: readonly NodeOptions[]): LocalAccess {
  const config = new Map(nodes[0]?.config)
  const listeners = nodes.flatMap(node => node.listeners)
  const authenticates = ({ name, protocol }: ListenerPlan): boolean =>
    protocol.startsWith('SASL_') ||
    (protocol === 'SSL' && listenerValue(config, name, 'ssl.client.auth') !== 'none')
  const logins = mechanisms.flatMap(mechanism =>
    (nodes[0]?.listeners ?? []).flatMap(({ name, protocol }) => {
      const enabled = listenerValue(config, name, 'sasl.enabled.mechanisms') ?? ''
      const names = enabled.toLowerCase().split(/[,\s]+/)
      if (!protocol.startsWith('SASL_') || !names.includes(mechanism)) return []
      return [{ mechanism, options: optionsFor(listeners.filter(each => each.name === name)) }]
    }),
  )
  return {
    isLoopbackOnly: listeners.every(({ host }) => isLoopback(host)),
    isRestricted: listeners.some(authenticates) || Boolean(config.get('authorizer.class.name')),
    login: logins[0],
    registryUrls: nodes.flatMap(localRegistryUrls),
  }
}

/** Empty if the broker has no schema registry, or has not chosen its port yet. */
export function localRegistryUrls({
  schemaRegistry: plan,
  listeners,
}: Pick<NodeOptions, 'schemaRegistry' | 'listeners'>): string[] {
  if (plan === undefined || plan.port === 0) return []
  const { host, isTls } = registryAddress(plan, listeners)
  const address = addressText({ kind: 'tcp', host: localHostOf(host), port: plan.port })
  return [`${isTls ? 'https' : 'http'}://${address}`]
}

/** Client options that connect to the brokers' bind addresses instead of the advertised ones. */
function optionsFor(listeners: readonly ListenerPlan[]): PasswordLogin['options'] {
  const bound = listeners.map(({ host, port, advertised }) => ({
    advertised: advertised ?? { host, port },
    local: { host: localHostOf(host), port },
  }))
  // Skip certificate verification: the connection does not leave this machine, and the certificate
  // is for the advertised host, not for the local address.
  const isTls = listeners[0]?.protocol === 'SASL_SSL'
  const sockets = new SocketNetwork(isTls ? { tlsConnect: { rejectUnauthorized: false } } : {})
  const network: Network = {
    listen: (address, onStream) => sockets.listen(address, onStream),
    async connect(address, signal) {
      const found = bound.find(({ advertised: { host, port } }) => {
        return address.kind === 'tcp' && address.host === host && address.port === port
      })
      if (found !== undefined) return await sockets.connect({ kind: 'tcp', ...found.local }, signal)
      throw new NetworkError('refused', `this cluster has no broker at ${addressText(address)}`)
    },
  }
  const brokers = bound.map(({ advertised }) => addressText({ kind: 'tcp', ...advertised }))
  return { brokers, env: { network } }
}
