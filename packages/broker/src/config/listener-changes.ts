// Detects config changes that would affect a running listener, so that they can be rejected.
//
// Kafka can change TLS and SASL configs at run time, but Klamm's listeners read them only at
// startup. If Klamm accepted a new value, DescribeConfigs would report security settings that the
// listener does not use (docs/internals/design/controller.md#configs-without-effect).

import type { BrokerKey } from './broker-key.ts'
import { isSecret } from './definition.ts'
import { listenerValue, type SecurityProtocol } from './listeners.ts'

export interface RunningListener {
  readonly name: string
  readonly protocol: SecurityProtocol
}

/** Whether this value would change the settings of any running listener. */
export function changesListener(
  { base, listener, definition }: BrokerKey,
  value: string,
  listeners: readonly RunningListener[],
  staticConfigs: ReadonlyMap<string, string>,
): boolean {
  return listeners.some(({ name, protocol }) => {
    if (listener !== undefined && listener.toLowerCase() !== name.toLowerCase()) return false
    if (!protocolUsesConfig(protocol, base)) return false
    // Do not compare a secret with its current value: the caller could use the result to test
    // guesses.
    return isSecret(definition) || listenerValue(staticConfigs, name, base)?.trim() !== value.trim()
  })
}

/** Whether a listener with this protocol uses the config `name`, which has no listener prefix. */
export function protocolUsesConfig(protocol: SecurityProtocol, name: string): boolean {
  if (name.startsWith('ssl.')) return protocol.endsWith('SSL')
  const isSasl = name.startsWith('sasl.') || name === 'connections.max.reauth.ms'
  return !isSasl || protocol.startsWith('SASL')
}
