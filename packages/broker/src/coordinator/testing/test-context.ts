// The cluster metadata of a group shard under test: topics and group configs that a test changes.

import { consumerProtocol } from '../group/consumer-protocol.ts'
import type { GroupContext, Topic } from '../group/core/context.ts'

export class TestContext implements GroupContext {
  readonly consumerProtocol = consumerProtocol
  /** Group id → its configs. */
  readonly overrides = new Map<string, ReadonlyMap<string, string>>()
  runId: string | undefined
  memoryFraction = (): number => 0
  readonly #topics = new Map<string, Topic>()
  #version = 0

  /** Creates or replaces a topic. By default its id is its name. */
  setTopic(name: string, partitionCount: number, id = name): void {
    this.#topics.set(name, { id, name, partitionCount })
    this.#version += 1
  }

  deleteTopic(name: string): void {
    this.#topics.delete(name)
    this.#version += 1
  }

  topics(): Topic[] {
    return [...this.#topics.values()]
  }

  metadataVersion(): number {
    return this.#version
  }

  topicByName(name: string): Topic | undefined {
    return this.#topics.get(name)
  }

  topicById(topicId: string): Topic | undefined {
    return this.topics().find(({ id }) => id === topicId)
  }

  overridesOf(groupId: string): ReadonlyMap<string, string> {
    return this.overrides.get(groupId) ?? new Map()
  }
}
