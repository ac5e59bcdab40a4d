// Finds out whether a share group on Apache Kafka has a dead letter topic. Without one, Kafka
// discards a record that is released too often, so the consumer must retry the record itself.

import { describeConfigs } from '../admin/configs.ts'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { deadLetterLookupMs } from './core/limits.ts'

const name = 'errors.deadletterqueue.topic.name'

export class DeadLetterLookup {
  /** False while it is unknown, because that loses no record. */
  hasTopic = false
  readonly #core: ClientCore
  readonly #groupId: string
  #nextAtMs = Number.NEGATIVE_INFINITY

  constructor(core: ClientCore, groupId: string) {
    this.#core = core
    this.#groupId = groupId
  }

  /** Asks in the background, unless it has done so lately. */
  refresh(): void {
    const { env, scope } = this.#core
    const groupId = this.#groupId
    if (env.clock.monotonicMs() < this.#nextAtMs || scope.signal.aborted) return
    this.#nextAtMs = Number.POSITIVE_INFINITY
    scope.spawn('look up dead letter topic', async signal => {
      try {
        const resources = [{ type: 'group', name: groupId } as const]
        const [group] = await describeConfigs(this.#core, { resources }, { signal })
        this.hasTopic = Boolean(group?.configs.get(name)?.value?.trim())
      } catch (error) {
        if (signal.aborted) return
        if (!KafkaError.is(error)) throw error
        this.hasTopic = false
        const text = `cannot read the share group's ${name}, so failed messages are retried without limit`
        env.log.warn(text, { groupId, error })
      } finally {
        this.#nextAtMs = env.clock.monotonicMs() + deadLetterLookupMs
      }
    })
  }
}
