// Requests of a client that uses a queue carelessly. Fully random requests hardly ever acquire a
// record, so these have valid names and session epochs, and are random in everything else.

import type { Random } from '@klamm/base'
import {
  AlterShareGroupOffsets,
  type ApiSchema,
  BatchBuilder,
  DeleteGroups,
  DescribeSchedule,
  DescribeShareGroupOffsets,
  DescribeSharePartitions,
  IncrementalAlterConfigs,
  Produce,
  type RequestOf,
  type ResponseOf,
  ShareAcknowledge,
  ShareFetch,
  type ShareFetchResponse,
  ShareGroupHeartbeat,
} from '@klamm/protocol'
import { randomMessage } from '../../packages/protocol/src/testing/random-message.ts'
import type { FuzzedRequest } from './requests.ts'

export interface QueueNames {
  readonly groupId: string
  readonly topic: string
  readonly topicId: string
  readonly scheduleTopic: string
  readonly deadLetterTopic: string
}

const jobHeaders = {
  'klamm.at': ['0', '-1', 'soon', '1e99', '9007199254740993', '4102444800000'],
  'klamm.attempts': ['1', '999', '-5', 'x', '99999999999'],
  'klamm.cron': ['0 0 1 1 *', '0 0 31 2 *', '* *', ''],
  'klamm.dedup': ['0', '1000', '-1', 'x'],
  'klamm.key': ['', 'a', 'b'],
  'klamm.missed': ['skip', 'all', 'x'],
  'klamm.priority': ['high', 'x'],
  'klamm.tz': ['Europe/Berlin', 'Mars/Olympus'],
}

/** The requests of one connection, which has one share session. */
export class QueueRequests {
  /** The number of offset ranges that were delivered. */
  acquiredCount = 0
  readonly #random: Random
  readonly #names: QueueNames
  readonly #memberId: string
  #sessionEpoch = 0
  #acquired: { readonly firstOffset: number; readonly lastOffset: number }[] = []

  constructor(random: Random, names: QueueNames) {
    this.#random = random
    this.#names = names
    this.#memberId = `member-${random.below(2)}`
  }

  next(): FuzzedRequest {
    const random = this.#random
    const { groupId, topic, topicId, scheduleTopic } = this.#names
    const choices = [
      ...Array.from({ length: 6 }, () => () => this.#shareRequest()),
      () => this.#produce(topic),
      () => this.#produce(scheduleTopic),
      () => this.#alterConfig(),
      () =>
        this.#request(ShareGroupHeartbeat, 1, {
          groupId,
          memberId: this.#memberId,
          memberEpoch: random.pick([0, 1, -1]),
          rackId: null,
          subscribedTopicNames: [topic],
        }),
      () =>
        random.pick([
          this.#request(DescribeSchedule, 0, {
            topic: scheduleTopic,
            list: random.below(3),
            partitions: [
              {
                partitionIndex: 0,
                maxEntries: random.below(5),
                ids: [],
                from: { dueMs: -1, offset: -1 },
              },
            ],
          }),
          this.#request(DescribeSharePartitions, 0, {
            groupId,
            topics: [{ topicId, partitions: [0] }],
          }),
          this.#request(DescribeShareGroupOffsets, 1, { groups: [{ groupId, topics: null }] }),
          this.#request(DeleteGroups, 2, { groupsNames: [groupId] }),
          this.#request(AlterShareGroupOffsets, 0, {
            groupId,
            topics: [
              {
                topicName: topic,
                partitions: [{ partitionIndex: 0, startOffset: random.pick([0, 3, 2 ** 53 - 1]) }],
              },
            ],
          }),
        ]),
    ]
    return random.pick(choices)()
  }

  answered({ schema }: FuzzedRequest, response: ResponseOf<ApiSchema>): void {
    if (schema !== ShareFetch && schema !== ShareAcknowledge) return
    if (response.errorCode !== 0) this.#sessionEpoch = 0
    if (schema !== ShareFetch) return
    for (const { partitions } of response.responses as ShareFetchResponse['responses']) {
      const ranges = partitions.flatMap(({ acquiredRecords }) => acquiredRecords)
      this.acquiredCount += ranges.length
      this.#acquired.push(...ranges)
    }
  }

  #shareRequest(): FuzzedRequest {
    const random = this.#random
    const { groupId, topicId } = this.#names
    const isOpening = this.#sessionEpoch === 0
    const shareSessionEpoch = !isOpening && random.chance(0.05) ? -1 : this.#sessionEpoch
    this.#sessionEpoch = shareSessionEpoch + 1
    const ranges = this.#acquired.splice(0, isOpening ? Infinity : random.below(4))
    const acknowledgementBatches = isOpening
      ? []
      : ranges.map(range => this.#acknowledgement(range))
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
    const common = { groupId, memberId: this.#memberId, shareSessionEpoch, topics }
    if (!isOpening && random.chance(0.4)) return this.#request(ShareAcknowledge, 2, common)
    return this.#request(ShareFetch, 1 + random.below(2), {
      ...common,
      maxWaitMs: random.pick([-1, 0, 100]),
      maxBytes: random.pick([-1, 1, 2 ** 20, 2 ** 31 - 1]),
      maxRecords: random.pick([-1, 1, 3, 2 ** 31 - 1]),
      shareAcquireMode: random.below(2),
      klammMaxSuspicion: -1,
      isRenewAck: false,
      forgottenTopicsData: [],
    })
  }

  #acknowledgement({
    firstOffset,
    lastOffset,
  }: {
    readonly firstOffset: number
    readonly lastOffset: number
  }) {
    const random = this.#random
    const length = random.chance(0.5) ? 1 : Math.min(lastOffset - firstOffset + 1, 100)
    return {
      firstOffset: random.chance(0.9) ? firstOffset : random.pick([-1, 0, firstOffset + 1]),
      lastOffset: random.chance(0.9) ? lastOffset : random.pick([0, lastOffset + 1, 2 ** 53 - 1]),
      acknowledgeTypes: Array.from({ length }, () => random.pick([0, 1, 1, 2, 2, 3, 3, 4])),
      klammError: random.pick([null, null, '', 'failed', '€'.repeat(2_000)]),
      klammNotAttempted: random.chance(0.2),
      klammNeedsDeadLetter: random.chance(0.2),
    }
  }

  #produce(name: string): FuzzedRequest {
    const random = this.#random
    const builder = new BatchBuilder()
    for (let i = random.below(5); i >= 0; i--) {
      const headers = Object.entries(jobHeaders)
        .filter(() => random.chance(0.08))
        .map(([key, values]) => ({
          key,
          value: random.chance(0.9) ? Buffer.from(random.pick(values)) : null,
        }))
      const key = random.chance(0.95) ? Buffer.from(`${random.below(8)}`) : null
      builder.append({
        key,
        value: random.chance(0.9) ? random.bytes(8) : null,
        headers,
        timestamp: 1_000,
      })
    }
    const records = [builder.build({ compression: random.pick(['none', 'gzip'] as const) })]
    const topicData = [
      { name, topicId: this.#names.topicId, partitionData: [{ index: 0, records }] },
    ]
    return this.#request(Produce, 12, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 2_000,
      topicData,
    })
  }

  #alterConfig(): FuzzedRequest {
    const random = this.#random
    const { groupId, topic, scheduleTopic, deadLetterTopic } = this.#names
    const ofGroup = (name: string, ...values: string[]) => [32, groupId, name, values] as const
    const [resourceType, resourceName, name, values] = random.pick([
      ofGroup('errors.deadletterqueue.topic.name', deadLetterTopic, deadLetterTopic, ''),
      ofGroup('errors.deadletterqueue.copy.record.enable', 'true', 'false'),
      ofGroup('klamm.attempts', '0', '1', '1000'),
      ofGroup('klamm.backoff.ms', '0', '1000', '70000'),
      ofGroup('klamm.backoff.topic', scheduleTopic, topic, ''),
      ofGroup('klamm.backoff.type', 'none', 'fixed', 'exponential'),
      ofGroup('klamm.ordered', 'true', 'false'),
      ofGroup('klamm.rate.max', '0', '0', '1'),
      ofGroup('share.auto.offset.reset', 'earliest', 'latest', 'by_duration:P99999999999D'),
      ofGroup('share.isolation.level', 'read_committed', 'read_uncommitted'),
      [2, topic, 'klamm.queue.group', [groupId, '']],
      [2, scheduleTopic, 'klamm.schedule.target', [topic, topic, topic, '']],
    ] as const)
    const configs = [{ name, configOperation: 0, value: random.pick(values) }]
    const resources = [{ resourceType, resourceName, configs }]
    return this.#request(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
  }

  /** The fields that are not given are random. */
  #request<S extends ApiSchema>(
    schema: S,
    version: number,
    fields: Partial<RequestOf<S>>,
  ): FuzzedRequest {
    return {
      schema,
      version,
      body: { ...randomMessage(this.#random, schema.request, version), ...fields },
    }
  }
}
