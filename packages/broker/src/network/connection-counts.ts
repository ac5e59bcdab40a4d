// Counts connections, in total and per address, across all client listeners, because Kafka's limits
// apply per broker.

export class ConnectionCounts {
  readonly #byHost = new Map<string, number>()
  #count = 0

  get count(): number {
    return this.#count
  }

  countOf(host: string): number {
    return this.#byHost.get(host) ?? 0
  }

  opened(host: string): void {
    this.#count += 1
    this.#byHost.set(host, this.countOf(host) + 1)
  }

  closed(host: string): void {
    this.#count -= 1
    const left = this.countOf(host) - 1
    if (left > 0) this.#byHost.set(host, left)
    else this.#byHost.delete(host)
  }
}
