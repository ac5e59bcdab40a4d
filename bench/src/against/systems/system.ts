// The interface of a system under test, whose brokers run on this machine.

export interface Shape {
  readonly brokers: 1 | 3
  /** Whether an acknowledged record is in the page cache or on disk. */
  readonly durability: 'os' | 'fsync'
  /** For Kafka and Klamm: whether clients and replication use TLS. */
  readonly hasTls?: boolean
  /** For Kafka and NATS: the address of each broker. Default: 127.0.0.1. */
  readonly hosts?: readonly string[]
}

export interface System {
  readonly name: string
  /** Undefined for a system that speaks Kafka's protocol and is loaded with Kafka's tools. */
  readonly tool?: OwnTool
  /** Installs the system and resolves with its version; rejects if it is unavailable. */
  install(): Promise<string>
  /** Writes configuration and formats storage below `directory`; starts nothing. */
  plan(shape: Shape, directory: string, firstPort: number): Promise<ClusterPlan>
}

export interface ClusterPlan {
  /** HOST:PORT of each broker. */
  readonly bootstrapServers: readonly string[]
  /** The process of each broker, in the order of `bootstrapServers`, or one that runs them all. */
  readonly commands: readonly Command[]
}

/** Produces to one stream with the system's own benchmark tool. */
export interface OwnTool {
  /** Why the system cannot give the required guarantees, or undefined if it can. */
  refusal(shape: Shape, settings: ProduceSettings): string | undefined
  /** Resolves when all replicas have a record; rejects until the cluster is ready. */
  firstRecord(servers: readonly string[]): Promise<void>
  /** Resolves with the records per second. */
  produce(servers: readonly string[], settings: ProduceSettings, records: number): Promise<number>
}

export interface ProduceSettings {
  readonly recordBytes: number
  /** Whether all replicas or only one must have a record before it counts. */
  readonly acks: 'all' | '1'
}

export interface Command {
  readonly file: string
  readonly args: readonly string[]
  /** Default: the environment of this process. */
  readonly env?: NodeJS.ProcessEnv
  /** Default: the user of this process. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined
  /** The signal that ends it after the run. Default: SIGKILL. */
  readonly stopSignal?: NodeJS.Signals
}

/** Retention checks often, so that the disk holds little more than the topic's retention.bytes. */
export const retentionCheck = { 'log.retention.check.interval.ms': 2_000 }

/** The systems' port ranges do not overlap. */
export const portsPerBroker = 3
