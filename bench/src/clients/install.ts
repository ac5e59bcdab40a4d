// Installs the clients that are compared.

import manifest from '../../package.json' with { type: 'json' }
import { klamm } from '../against/systems/klamm.ts'
import { installConfluent } from './confluent-package.ts'

/** Resolves with their versions. */
export async function installClients(): Promise<string[]> {
  return [
    await klamm.install(),
    `KafkaJS ${manifest.dependencies.kafkajs}`,
    `@platformatic/kafka ${manifest.dependencies['@platformatic/kafka']}`,
    installConfluent(),
    `Node ${process.version}`,
  ]
}
