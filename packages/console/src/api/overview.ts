// The overview of the cluster and its charts.

/** GET /api/v1/overview. Responds with status 200 also when the cluster is unreachable. */
export interface Overview {
  /** Null if no broker responds. */
  readonly clusterId: string | null
  readonly health: Health
  /** Sorted by name. Brokers without a rack are in the zone with the name null. */
  readonly zones: readonly Zone[]
  /** The leader of the metadata quorum; null if unknown. */
  readonly controllerId: number | null
  /**
   * The numbers of topics and partitions that the user may describe. Partitions include those of
   * internal topics.
   */
  readonly topics: number
  readonly partitions: number
  readonly offlinePartitions: number
  readonly underReplicatedPartitions: number
}

export interface Health {
  /** `degraded`: clients are served, but with less redundancy than configured. */
  readonly status: 'healthy' | 'degraded' | 'unavailable'
  /** The most severe first. Empty if healthy. */
  readonly reasons: readonly HealthReason[]
}

export interface HealthReason {
  readonly severity: 'degraded' | 'unavailable'
  readonly message: string
  /** Up to five of the affected topics. */
  readonly topics: readonly string[]
}

export interface Zone {
  readonly name: string | null
  readonly brokers: readonly Broker[]
}

export interface Broker {
  readonly brokerId: number
  /** `host:port`; null for a broker that is known only from its replicas. */
  readonly address: string | null
  /** `fenced`: the controller gets no heartbeats from it. `unreachable`: it did not respond. */
  readonly state: 'up' | 'fenced' | 'unreachable'
  readonly leaders: number
  readonly replicas: number
  /** The broker's disk space; null if its volumes have no size, or the user may not see it. */
  readonly disk: { readonly totalBytes: number; readonly freeBytes: number } | null
}

/**
 * GET /api/v1/series. Sampling starts with the first request, and stops 15 minutes after the last.
 * Poll it every `intervalMs`.
 */
export interface Series {
  /** `metrics`: the brokers' metrics. `protocol`: derived from Kafka requests of the console. */
  readonly source: 'metrics' | 'protocol'
  readonly intervalMs: number
  /** When each sample was taken, oldest first; at most 450. */
  readonly times: readonly number[]
  /** Which charts there are depends on the source and on the user's ACLs. */
  readonly charts: readonly Chart[]
  /** The faults injected since the first sample. */
  readonly events: readonly ChartEvent[]
}

export interface Chart {
  readonly id: 'records' | 'bytes' | 'latency' | 'disk'
  readonly title: string
  /** One sentence that says what is measured. */
  readonly description: string
  readonly unit: 'records/s' | 'bytes/s' | 'ms' | 'bytes'
  /** The lines of the chart. Each has one value per entry of `times`; null if none was measured. */
  readonly lines: readonly { readonly label: string; readonly values: readonly (number | null)[] }[]
}

export interface ChartEvent {
  readonly time: number
  /** Such as `kill broker 2`. */
  readonly label: string
}
