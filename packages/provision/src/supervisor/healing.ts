// Adds each recovery from a broker crash to the cluster's operation history, as one `heal`
// operation. The operation ends when all brokers are running and no partition is under-replicated.
// This file only tracks the recovery. The cluster restarts crashed brokers automatically.

import type { Admin } from '@klamm/client'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { underReplicated } from '../plan/observed-state.ts'
import type { Operation, StateFile } from '../state-file.ts'

export class Healing {
  readonly #cluster: Pick<Cluster, 'brokers' | 'brokerIds'>
  readonly #admin: Admin
  readonly #stateFile: StateFile
  #operation: Operation | undefined
  #loss: Error | undefined

  constructor(cluster: Cluster, admin: Admin, stateFile: StateFile) {
    this.#cluster = cluster
    this.#admin = admin
    this.#stateFile = stateFile
    void cluster.lost.then(error => {
      this.#loss = error
    })
  }

  get isInProgress(): boolean {
    return this.#operation !== undefined
  }

  /** True when all brokers are down and none will be restarted. */
  get isLost(): boolean {
    return this.#loss !== undefined && this.#operation === undefined
  }

  async check(): Promise<void> {
    const running = new Set(this.#cluster.brokers.map(({ brokerId }) => brokerId))
    const away = this.#cluster.brokerIds.filter(id => !running.has(id))
    if (this.#operation === undefined) {
      if (away.length === 0) return
      const what = `broker ${away.join(', ')} comes back and has everything again`
      this.#operation = await this.#stateFile.begin('heal', [what])
    }
    if (this.#loss !== undefined) await this.#stateFile.end(this.#operation, this.#loss)
    else if (away.length > 0 || (await underReplicated(this.#admin)) > 0) return
    else {
      await this.#stateFile.step(this.#operation, async () => {})
      await this.#stateFile.end(this.#operation)
    }
    this.#operation = undefined
  }
}
