// The `schemaRegistry` option: where the registry listens, and how it is secured.

import { ConfigError, hostProblem } from '@klamm/base/env'
import { isLoopback, isWildcard, localHostOf } from '@klamm/base/node'
import type { ListenerPlan } from '@klamm/broker/config'
import { z } from 'zod'
import { authenticates } from './listeners.ts'

/** Where the schema registry listens. */
export interface SchemaRegistryOptions {
  /** 0 picks a free port. Brokers that share a host take consecutive ports. */
  port?: number | undefined
  /** The address to bind. Default: that of the client listener, or 127.0.0.1. */
  host?: string | undefined
  /** States that other hosts reach it only through a TLS proxy, so that logins need no TLS. */
  behindProxy?: boolean | undefined
}

/** The port of Confluent's registry. */
export const defaultRegistryPort = 8081

export const registrySettings = z.strictObject({
  port: z
    .number()
    .int()
    .min(0)
    .max(65_535)
    .optional()
    .describe(`The port of the registry's REST API. Default: ${defaultRegistryPort}.`),
  host: z
    .string()
    .refine(host => hostProblem(host) === undefined, 'must be a host name or an IP address')
    .optional()
    .describe('The address to bind. Default: that of the client listener, or 127.0.0.1.'),
  behindProxy: z
    .boolean()
    .optional()
    .describe(
      'States that other hosts reach it only through a TLS proxy, so that logins need no TLS.',
    ),
})

type Given = boolean | SchemaRegistryOptions

export const registryOption: z.ZodType<SchemaRegistryOptions | undefined, Given> = z
  .custom<Given>(
    value => typeof value === 'boolean' || (typeof value === 'object' && value !== null),
    'must be true, false or { port, host, behindProxy }',
  )
  .transform(value => (typeof value === 'boolean' ? (value ? {} : undefined) : value))
  .pipe(registrySettings.optional())

export interface RegistryPlan {
  /** Undefined for the host of the listener. */
  readonly host: string | undefined
  readonly port: number
  /** The name of the client listener whose TLS and authentication apply. */
  readonly listener: string | undefined
  readonly needsLogin: boolean
}

interface Surroundings {
  readonly listeners: readonly ListenerPlan[]
  readonly config: ReadonlyMap<string, string>
  readonly hasUsers: boolean
  readonly allowUnauthenticated: boolean
  readonly defaultPort: number
}

/**
 * The registry is secured like the first listener that authenticates, so it is open only if all
 * listeners are. Throws ConfigError if other hosts could reach an open one by accident,
 * or would send it passwords in clear text.
 */
export function planRegistry(
  options: SchemaRegistryOptions | undefined,
  { listeners, config, hasUsers, allowUnauthenticated, defaultPort }: Surroundings,
): RegistryPlan | undefined {
  if (options === undefined) return undefined
  const { host, port = defaultPort } = options
  const secured = listeners.find(each => authenticates(each, config))
  const needsLogin = secured !== undefined || (hasUsers && listeners.length === 0)
  if (host !== undefined && !isLoopback(host) && !needsLogin && !allowUnauthenticated) {
    throw new ConfigError(
      `schemaRegistry.host: any host could read and change all schemas on ${host}, because the ` +
        'cluster has no authentication. Listen on 127.0.0.1, add users, or set allowUnauthenticated: true',
    )
  }
  const plan = { host, port, listener: (secured ?? listeners[0])?.name, needsLogin }
  const bound = registryAddress(plan, listeners)
  // An open registry checks passwords too, if the cluster has users.
  if ((needsLogin || hasUsers) && !bound.isTls && !isLoopback(bound.host) && !options.behindProxy) {
    const hasTls = listeners.some(({ protocol }) => protocol === 'SASL_SSL')
    const remedy = hasTls ? 'List the SASL_SSL listener first' : 'Use a SASL_SSL listener'
    throw new ConfigError(
      `schemaRegistry: passwords would travel to ${bound.host} in clear text. ${remedy}, ` +
        'set schemaRegistry.host to 127.0.0.1, or put a TLS proxy in front of the ' +
        'registry and set schemaRegistry.behindProxy: true (klamm up: --schema-registry-behind-proxy)',
    )
  }
  return plan
}

/** Where the registry of a broker with these listeners is bound, and where clients reach it. */
export function registryAddress(plan: RegistryPlan, listeners: readonly ListenerPlan[]) {
  const listener = listeners.find(({ name }) => name === plan.listener)
  const host = plan.host ?? listener?.host ?? '127.0.0.1'
  const isTls = listener?.protocol.endsWith('SSL') === true
  const advertised = plan.host === undefined || isWildcard(host) ? listener?.advertised : undefined
  const told = advertised?.host ?? localHostOf(host)
  const url = `${isTls ? 'https' : 'http'}://${told.includes(':') ? `[${told}]` : told}:${plan.port}`
  return { host, isTls, url }
}
