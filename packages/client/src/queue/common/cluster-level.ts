// The cluster's `klamm.version`, as an open queue knows it. It only rises.

import { levels } from '@klamm/protocol/levels'
import { describeFeatures } from '../../admin/features.ts'
import type { ClientCore } from '../../core.ts'

export class ClusterLevel {
  readonly #core: ClientCore
  #level: number

  /** `level` is 0 for Apache Kafka. */
  constructor(core: ClientCore, level: number) {
    this.#core = core
    this.#level = level
  }

  get current(): number {
    return this.#level
  }

  has(feature: keyof typeof levels): boolean {
    return this.current >= levels[feature]
  }

  /** Asks the cluster before it resolves with false. */
  async reaches(level: number, signal?: AbortSignal): Promise<boolean> {
    if (this.#level < level) {
      const features = await describeFeatures(this.#core, { signal })
      this.raise(features.find(({ name }) => name === 'klamm.version')?.level ?? 0)
    }
    return this.#level >= level
  }

  /** For a response which shows that the cluster has at least this level. */
  raise(level: number): void {
    this.#level = Math.max(this.#level, level)
  }
}
