// The broker configs of a temporary cluster.

import { ConfigError } from '@klamm/base/env'
import { isIgnoredAtStart, isSecretConfigName } from '@klamm/broker/config'
import { defaultConfig, hostDefaults } from '@klamm/node/config/config-defaults'
import { checkedConfig } from '@klamm/node/config/config-names'
import { noEffectWarning } from '@klamm/node/config/ignored-configs'
import { InvalidArgumentError } from 'commander'
import { printStatus } from '../output.ts'

type Config = Readonly<Record<string, string>>

const listenerNames = ['listeners', 'advertised.listeners', 'listener.security.protocol.map']

/**
 * The given configs, over the defaults with which `startBroker` handles failed and slow brokers.
 * Throws InvalidArgumentError.
 */
export function clusterConfigOf(brokers: number, given: Config = {}): Config {
  try {
    const fixed = listenerNames.find(name => name in given)
    if (fixed !== undefined)
      throw new ConfigError(`${fixed} cannot be set; start such a cluster, and use --brokers`)
    const config = { ...Object.fromEntries([...hostDefaults, ...defaultConfig(brokers)]), ...given }
    return Object.fromEntries(checkedConfig(config))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new InvalidArgumentError(`--cluster-config: ${error.message.replace(/^config: /, '')}`)
  }
}

/** The configs as a result states them. Results are shared, so they have no passwords. */
export function describeClusterConfig(brokers: number, given: Config | undefined): string[] {
  return Object.entries(clusterConfigOf(brokers, given))
    .map(([name, value]) => `${name}=${isSecretConfigName(name) ? '[hidden]' : value}`)
    .sort()
}

/** The brokers would log this, but their logs are turned off. */
export function printIgnoredConfigs(given: Config = {}): void {
  const listeners = [{ name: 'PLAINTEXT', protocol: 'PLAINTEXT' }] as const
  const names = Object.keys(given).filter(name => isIgnoredAtStart(name, listeners))
  if (names.length > 0) printStatus(`warning: ${noEffectWarning(names)}`)
}
