// Derives the brokers' listeners from Kafka's configs. To prevent accidental exposure, a listener
// without authentication on a non-loopback address must be allowed explicitly.

import { ConfigError } from '@klamm/base/env'
import { isLoopback, isWildcard } from '@klamm/base/node'
import { type ListenerPlan, listenerValue, planListeners } from '@klamm/broker/config'
import { checkIamSettings, mechanismsOf } from './iam-listeners.ts'

/**
 * The listeners in `config`. Throws ConfigError if they are invalid, or if one accepts
 * unauthenticated remote clients and `allowUnauthenticated` is false.
 */
export function checkedListeners(
  config: ReadonlyMap<string, string>,
  allowUnauthenticated: boolean,
): readonly ListenerPlan[] {
  const plans = planListeners(config)
  if (typeof plans === 'string') throw new ConfigError(plans)
  for (const plan of plans) {
    const { name, protocol, host, port, advertised } = plan
    const told = advertised?.host ?? host
    if (isWildcard(told)) {
      const message = `the host must be an address that clients can reach, got '${told}'`
      throw new ConfigError(`advertised.listeners: ${name}: ${message}`)
    }
    if (authenticates(plan, config) || isLoopback(host) || allowUnauthenticated) continue
    throw new ConfigError(
      `${name}://${host}:${port}: any host could read and write all data, because this ${protocol} listener ` +
        'has no authentication. Listen on 127.0.0.1, use SASL_SSL, or set allowUnauthenticated: true ' +
        '(--allow-unauthenticated)',
    )
  }
  checkIamSettings(plans, config)
  return plans
}

/** Whether every client of the listener must prove who it is. */
export function authenticates(
  { name, protocol }: ListenerPlan,
  config: ReadonlyMap<string, string>,
): boolean {
  if (protocol.startsWith('SASL_')) return true
  return protocol === 'SSL' && listenerValue(config, name, 'ssl.client.auth') === 'required'
}

/** The enabled mechanisms that send a password or token over the network unencrypted. */
export function cleartextMechanisms(
  plan: ListenerPlan,
  config: ReadonlyMap<string, string>,
): readonly string[] {
  if (plan.protocol !== 'SASL_PLAINTEXT' || isLoopback(plan.host)) return []
  const enabled = mechanismsOf(plan, config)
  return ['PLAIN', 'OAUTHBEARER', 'AWS_MSK_IAM'].filter(mechanism => enabled.includes(mechanism))
}

/** The listeners of another broker on the same host: fixed ports are increased by `by`. */
export function withPortOffset(
  plans: readonly ListenerPlan[],
  by: number,
): readonly ListenerPlan[] {
  const next = (port: number): number => (port === 0 ? 0 : port + by)
  return plans.map(({ advertised, port, ...plan }) => ({
    ...plan,
    port: next(port),
    advertised: advertised && { ...advertised, port: next(advertised.port) },
  }))
}
