// The listeners of a broker, as Kafka's configs say them: `listeners`, `advertised.listeners` and
// `listener.security.protocol.map`, and configs of a single one, `listener.name.<name>.<config>`.

import { hostProblem } from '@klamm/base'
import { listOf } from './definition.ts'
import { staticBrokerDefinitions } from './definitions.ts'

export const securityProtocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const

/** In the order of Kafka's codes. */
export type SecurityProtocol = (typeof securityProtocols)[number]

export interface ListenerPlan {
  readonly name: string
  readonly protocol: SecurityProtocol
  /** An empty one stands for all addresses. */
  readonly host: string
  readonly port: number
  /** What clients are told instead. */
  readonly advertised: { readonly host: string; readonly port: number } | undefined
}

interface Endpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

/** The listeners; or what is wrong with these configs, for the operator to read. */
export function planListeners(
  config: ReadonlyMap<string, string>,
): readonly ListenerPlan[] | string {
  const endpoints = endpointsOf('listeners', config)
  const allTold = endpointsOf('advertised.listeners', config)
  if (typeof endpoints === 'string') return endpoints
  if (typeof allTold === 'string') return allTold
  if (endpoints.length === 0) return 'listeners: at least one is needed'
  const unknown = allTold.find(({ name }) => endpoints.every(each => each.name !== name))
  if (unknown !== undefined) return `advertised.listeners: ${unknown.name} is none of the listeners`
  const protocols = protocolsOf(config)
  const plans: ListenerPlan[] = []
  for (const endpoint of endpoints) {
    const protocol = securityProtocols.find(known => known === protocols.get(endpoint.name))
    if (protocol === undefined) {
      return `listener.security.protocol.map: it does not say what ${endpoint.name} speaks`
    }
    const told = allTold.find(({ name }) => name === endpoint.name)
    const advertised = told && { host: told.host, port: told.port }
    plans.push({ ...endpoint, protocol, advertised })
  }
  return plans
}

/** The value for one listener: its own, or that for all of them. */
export function listenerValue(
  config: ReadonlyMap<string, string>,
  listener: string,
  name: string,
): string | undefined {
  const own = config.get(`listener.name.${listener.toLowerCase()}.${name}`)
  return own ?? config.get(name) ?? staticBrokerDefinitions.get(name)?.default
}

function endpointsOf(
  config: 'listeners' | 'advertised.listeners',
  values: ReadonlyMap<string, string>,
): Endpoint[] | string {
  const endpoints: Endpoint[] = []
  for (const text of listOf(values.get(config) ?? '')) {
    const match = /^([A-Za-z0-9_-]+):\/\/(?:\[([^\]]*)\]|([^:[\]]*)):(\d{1,5})$/.exec(text)
    const port = Number(match?.[4])
    if (match === null || port > 65_535) return `${config}: '${text}' is not NAME://host:port`
    const [, name = '', v6, host = v6 ?? ''] = match
    const problem = host === '' ? undefined : hostProblem(host, port)
    if (problem !== undefined) return `${config}: invalid address '${text}': ${problem}`
    if (endpoints.some(each => each.name === name.toUpperCase())) {
      return `${config}: ${name.toUpperCase()} appears more than once`
    }
    endpoints.push({ name: name.toUpperCase(), host, port })
  }
  return endpoints
}

function protocolsOf(config: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const text = config.get('listener.security.protocol.map')
  const pairs = listOf(text ?? securityProtocols.map(name => `${name}:${name}`).join(','))
  return new Map(
    pairs.map(pair => {
      const [name = '', protocol = ''] = pair.split(':')
      return [name.trim().toUpperCase(), protocol.trim().toUpperCase()]
    }),
  )
}
