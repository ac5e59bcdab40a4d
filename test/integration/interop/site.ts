// Wraps the cluster that the interop suite runs against. It generates unique topic and group names,
// checks which APIs the cluster supports, and cleans up at the end.

import { type Admin, Kafka, type Producer } from '@klamm/client'
import { type ApiName, ApiVersions, apiKeys } from '@klamm/protocol'
import { sessionTimeoutMs } from './client.ts'
import { Unsupported } from './unsupported.ts'

export class Site implements AsyncDisposable {
  readonly brokers: readonly string[]
  readonly admin: Admin
  readonly producer: Producer
  readonly kafka: Kafka
  /** The name prefix of all topics and groups that this instance creates. */
  readonly #prefix = `interop-${crypto.randomUUID().slice(0, 8)}-`
  #count = 0

  constructor(brokers: readonly string[], kafka = new Kafka({ clientId: 'interop', brokers })) {
    this.brokers = brokers
    this.kafka = kafka
    this.admin = this.kafka.admin()
    this.producer = this.kafka.producer()
  }

  /** Returns a unique name for a topic or a group. */
  newName(): string {
    this.#count += 1
    return `${this.#prefix}${this.#count}`
  }

  async newTopic(numPartitions = 1): Promise<string> {
    const topic = this.newName()
    await this.admin.createTopics({ topics: [{ topic, numPartitions }] })
    return topic
  }

  /** Throws `Unsupported` if the brokers do not support `api`. */
  async demand(api: ApiName): Promise<void> {
    await using core = this.kafka.core()
    const software = {
      clientSoftwareName: 'interop',
      klammUnordered: false,
      clientSoftwareVersion: '1',
    }
    const request = { ...software, clusterId: null, nodeId: -1 }
    const response = await core.brokers.request('any', ApiVersions, request)
    if (response.apiKeys.some(({ apiKey }) => apiKey === apiKeys[api].key)) return
    throw new Unsupported(`the cluster does not support ${api}`)
  }

  async brokerConfig(name: string): Promise<string | null | undefined> {
    const { brokers } = await this.admin.describeCluster()
    const resource = { type: 'broker', name: `${brokers[0]?.brokerId}` } as const
    const [found] = await this.admin.describeConfigs({ resources: [resource] })
    return found?.configs.get(name)?.value
  }

  /**
   * Deletes all topics and groups that this instance created. Resolves with the groups that still
   * have members.
   */
  async cleanUp(): Promise<string[]> {
    const isOurs = (name: string): boolean => name.startsWith(this.#prefix)
    const topics = (await this.admin.listTopics()).filter(isOurs)
    if (topics.length > 0) await this.admin.deleteTopics({ topics })
    // A killed member stays in its group until its session expires.
    const deadlineMs = performance.now() + 2 * sessionTimeoutMs
    for (;;) {
      const groups = (await this.admin.listGroups()).map(({ groupId }) => groupId).filter(isOurs)
      const outcomes = await this.admin.deleteGroups(groups, { failures: 'return' })
      const left = outcomes.filter(({ error }) => error !== undefined).map(({ key }) => key)
      if (left.length === 0 || performance.now() > deadlineMs) return left
      await new Promise(resolve => setTimeout(resolve, 500))
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.admin.close(), this.producer.close()])
  }
}
