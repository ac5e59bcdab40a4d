// A provisioned home (0.8.0 and later) whose cluster is limited to Kafka 3.8 with
// `klamm.kafka.version`, and has a topic with configs that Kafka 4 has removed.

import { Kafka } from '@klamm/client'
import { ProvisionedCluster, type ProvisionSpec } from 'klamm/provision'
import { freePorts } from '../integration/free-ports.ts'
import { provisionSpec, users } from './contents.ts'

const kafka3Configs = { 'message.format.version': '3.0', 'message.downconversion.enable': 'false' }

/** Applies the spec with a free port, and stops the cluster after `use`. */
export async function withLimited<T>(
  home: string,
  spec: ProvisionSpec,
  use: (kafka: Kafka) => Promise<T>,
): Promise<T> {
  const cluster = new ProvisionedCluster(home, spec.name)
  const port = await freePorts(1)
  try {
    await cluster.apply({ ...spec, access: provisionSpec(port).access })
    const [{ name: username, password }] = users
    const sasl = { mechanism: 'scram-sha-512', username, password } as const
    return await use(new Kafka({ brokers: `127.0.1.1:${port}`, sasl }))
  } finally {
    await cluster.stop()
  }
}

export function limitedSpec(config: ProvisionSpec['config']): ProvisionSpec {
  const spec = provisionSpec(0)
  return { ...spec, config: { ...spec.config, ...config } }
}

export function writeLimited(home: string): Promise<unknown> {
  return withLimited(home, limitedSpec({ 'klamm.kafka.version': '3.8' }), async kafka => {
    await using admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'legacy', configs: kafka3Configs }] })
    return await limitedContents(kafka)
  })
}

export async function limitedContents(kafka: Kafka): Promise<unknown> {
  await using admin = kafka.admin()
  const [broker, topic] = await admin.describeConfigs({
    resources: [
      { type: 'broker', name: '1' },
      { type: 'topic', name: 'legacy' },
    ],
  })
  return {
    kafkaVersion: broker?.configs.get('klamm.kafka.version')?.value,
    legacy: Object.keys(kafka3Configs).map(name => `${name}=${topic?.configs.get(name)?.value}`),
  }
}
