// The config file of one broker in a multi-host cluster. The files of all hosts are the same except
// for the broker's own id and addresses.

import { readYaml } from '../config/yaml/read-yaml.ts'
import type { BrokerEnvironment } from './broker-environment.ts'
import { brokerFileSchema } from './broker-schema.ts'
import { type BrokerSettings, brokerSettings } from './broker-settings.ts'

export { brokerFileSchema }

/**
 * Parses and validates YAML; `environment` overrides its keys. Throws ConfigError with the key, the
 * problem and the valid form.
 */
export function readBrokerFile(text: string, environment?: BrokerEnvironment): BrokerSettings {
  const file = readYaml(text, 'broker', brokerFileSchema())
  return brokerSettings({ file, ...(environment && { environment }) })
}
