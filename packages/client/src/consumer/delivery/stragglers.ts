// Handlers that are still running after their partition was revoked or lost. If the partition is
// reassigned meanwhile, delivery waits for them to preserve order.

/** A partition that may have a running handler. */
interface BusyPartition {
  readonly key: string
  readonly isBusy: boolean
  whenIdle(): Promise<void>
}

export class Stragglers {
  readonly #byKey = new Map<string, Promise<void>>()

  /** Tracks the running handler of a removed partition, if there is one. */
  left(partition: BusyPartition): void {
    if (!partition.isBusy) return
    const { key } = partition
    const done = partition.whenIdle().then(() => {
      if (this.#byKey.get(key) === done) this.#byKey.delete(key)
    })
    this.#byKey.set(key, done)
  }

  /** Resolves when the partition's handler returns; undefined if none is running. */
  whenDone(key: string): Promise<void> | undefined {
    return this.#byKey.get(key)
  }
}
