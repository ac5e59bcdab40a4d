// A cluster with defaults and helpers for tests.

import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { mapOptionOf } from '@klamm/base/options'
import type { JobDetails, JobState, Kafka, KafkaOptions, Message, Queue } from '@klamm/client'
import { defaultCloseMs } from '@klamm/cluster/internal/clients/open-clients'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { helperClientId } from '@klamm/cluster/internal/faults/fault'
import type { ClusterSpec } from '@klamm/cluster/internal/spec'
import { type ControlHelpers, type ControlOptions, withControl } from './control-options.ts'
import { type JobSource, waitForIdle, waitForJob } from './job-waits.ts'
import { type OauthHelpers, oauthConfig, oauthHelpers } from './oauth.ts'
import { offerToDefinitions } from './offer.ts'
import { type SeededTopics, seedTopics } from './seed.ts'
import { type ClusterSnapshot, type SnapshotHelpers, startResettable } from './snapshots.ts'
import { type TestClock, testClockOf } from './test-clock.ts'
import { type RecordQuery, type WaitOptions, waitForRecords, waitForZeroLag } from './waits.ts'

/** The options of a cluster, and the topics that it starts with. */
export interface TestClusterSpec extends ClusterSpec {
  /** Topics to create, with their initial records. */
  readonly topics?: SeededTopics | undefined
  /**
   * Starts a copy of the cluster in this snapshot, on free ports. The only other options are then
   * `topics`, `logLevel`, `logger`, `metricsPort`, `supervise` and `control`.
   */
  readonly from?: ClusterSnapshot | undefined
  /** Serves the control API, for tests in other processes and languages. Default: false. */
  readonly control?: boolean | ControlOptions | undefined
  /** Gives clients only the APIs and features of this Kafka release, such as `3.8`. */
  readonly kafkaVersion?: string | undefined
  /** Makes TCP clients authenticate with the tokens of `oauthToken`. Default: false. */
  readonly oauth?: boolean | undefined
}

/** @inline */
export interface TestHelpers {
  /** The time of the brokers and of their `client()`s. Throws ConfigError outside inline mode. */
  readonly clock: TestClock
  /** Like `Cluster.client`, but its consumers auto-commit every 50 ms by default. */
  client(options?: Omit<KafkaOptions, 'brokers'>): Kafka
  /**
   * Like `Cluster.close`, but it waits only 5 s for running jobs by default, so that a forgotten
   * job does not exceed the timeout of the test runner's hook.
   */
  close(options?: { readonly timeoutMs?: number }): Promise<void>
  /** Creates topics that do not exist yet, and produces their messages. */
  seed(topics: SeededTopics): Promise<void>
  /** Returns a topic or group name that no other test of this cluster uses, such as `orders-1`. */
  uniqueName(prefix?: string): string
  /** Resolves with the first `count` matching records, including those already in the topic. */
  waitForRecords<K = string, V = string>(
    topic: string,
    query?: RecordQuery<K, V>,
  ): Promise<Message<K, V>[]>
  /**
   * Resolves when the group's committed offsets have reached the end of every partition of the
   * topics, and the group has read at least one record, and one of each topic that has any.
   */
  waitForZeroLag(
    groupId: string,
    topics: string | readonly string[],
    options?: WaitOptions,
  ): Promise<void>
  /**
   * Resolves when no job of the queue is waiting, running or due. Jobs that wait for a later time,
   * an event or other jobs do not count. Given a topic, it waits until all its subscriptions have
   * handled the published events; given a subscription, until that one has.
   */
  waitForIdle(queue: string | Pick<Queue, 'name'>, options?: WaitOptions): Promise<void>
  /** Resolves with the job once it has this state. Rejects at once if it has ended in another. */
  waitForJob<Data = unknown, Result = unknown, ReadData = Data, ReadResult = Result>(
    queue: string | Queue<Data, Result, ReadData, ReadResult>,
    jobId: string,
    state: JobState,
    options?: WaitOptions,
  ): Promise<JobDetails<ReadData, ReadResult>>
  /** The same for the result of `defineQueue`. */
  waitForJob<Job>(
    queue: Pick<Queue, 'name' | 'getSummary'> & { getJob(id: string): Promise<Job | undefined> },
    jobId: string,
    state: JobState,
    options?: WaitOptions,
  ): Promise<Job>
  /**
   * Removes all faults, and resumes or restarts every paused or stopped broker. Topics and groups
   * are not deleted.
   */
  heal(): Promise<void>
}

/** A cluster with helpers for tests. */
export type TestCluster = Cluster & TestHelpers & SnapshotHelpers & ControlHelpers & OauthHelpers

/**
 * Overrides the Kafka defaults that would slow tests down: they make rebalances take seconds, and
 * give each internal topic 50 partitions.
 */
const testConfig = {
  'group.initial.rebalance.delay.ms': 0,
  'group.min.session.timeout.ms': 100,
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.heartbeat.interval.ms': 100,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
}

const autoCommitIntervalMs = 50

/**
 * Starts three brokers in this thread and in memory, unless `spec` says otherwise. Resolves when
 * they are ready and the topics are seeded. Rejects with ConfigError for an invalid option.
 */
export async function startTestCluster(spec: TestClusterSpec = {}): Promise<TestCluster> {
  const problem = mapOptionOf(spec)
  if (problem !== undefined) throw new ConfigError(problem)
  const { topics = {}, from, control, oauth = false, kafkaVersion, ...given } = spec
  if (kafkaVersion !== undefined)
    given.config = { ...given.config, 'klamm.kafka.version': kafkaVersion }
  const { mode = 'inline', logLevel = 'error', config } = given
  const login = oauth === false ? {} : await oauthConfig(given, { oauth, from })
  const defaults = { mode, logLevel, config: { ...testConfig, ...login, ...config } }
  await using stack = new AsyncDisposableStack()
  const { cluster, names, helpers, markSeeded, configNow } = await startResettable(
    given,
    defaults,
    from,
  )
  stack.use(cluster)
  const testCluster = Object.assign(cluster, helpersOf(cluster, names), helpers) as TestCluster
  Object.assign(cluster, oauthHelpers(cluster, configNow))
  await cluster.ready()
  await testCluster.seed(topics)
  markSeeded()
  stack.defer(offerToDefinitions(testCluster))
  const controlled = await withControl(testCluster, control)
  stack.move()
  return controlled
}

/** Also replaces the cluster's `clock`. */
export function helpersOf(cluster: Cluster, names = { count: 0 }): Omit<TestHelpers, 'clock'> {
  const clock = testClockOf(cluster)
  if (clock !== undefined) Object.defineProperty(cluster, 'clock', { value: clock })
  const client = cluster.client.bind(cluster)
  const close = cluster.close.bind(cluster)
  const helper = (): Kafka => client({ clientId: helperClientId })
  const jobTools = {
    client: (signal: AbortSignal) => client({ clientId: helperClientId, signal }),
    now: () => clock?.now() ?? nodeClock.wallMs(),
  }
  return {
    close: ({ timeoutMs = defaultCloseMs, ...others } = {}) => close({ timeoutMs, ...others }),
    client(options) {
      const kafka = client(options)
      const consumer = kafka.consumer.bind(kafka)
      kafka.consumer = given => consumer({ autoCommitIntervalMs, ...given })
      return kafka
    },
    seed: async topics => seedTopics(helper(), topics),
    uniqueName(prefix = 'test') {
      names.count += 1
      return `${prefix}-${names.count}`
    },
    waitForRecords: async (topic, query) => waitForRecords(helper(), nodeClock, topic, query),
    waitForZeroLag: async (groupId, topics, options) =>
      waitForZeroLag(helper(), nodeClock, groupId, topics, options),
    waitForIdle: (queue, options) => waitForIdle(jobTools, queue, options),
    waitForJob: (
      queue: string | JobSource,
      jobId: string,
      state: JobState,
      options?: WaitOptions,
    ) => waitForJob(jobTools, queue, jobId, state, options),
    heal: () => heal(cluster),
  }
}

async function heal(cluster: Cluster): Promise<void> {
  const running = new Set(cluster.brokers.map(({ brokerId }) => brokerId))
  for (const brokerId of running) cluster.resume(brokerId)
  await cluster.faults.heal()
  // Restart the brokers concurrently, because none is ready until a majority is running.
  const stopped = cluster.brokerIds.filter(brokerId => !running.has(brokerId))
  await Promise.all(stopped.map(brokerId => cluster.restart(brokerId)))
  await cluster.ready()
}
