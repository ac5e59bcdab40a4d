// klamm topic: lists, creates, describes, alters and deletes topics.

import { nodeClock } from '@klamm/base/node'
import type { Admin, TopicDescription, TopicPartition } from '@klamm/client'
import { Command, InvalidArgumentError, Option } from 'commander'
import { integerList, nonNegativeInteger, parseNameValue, parseOffsetSpec } from '../arguments.ts'
import { checkTopics, inspecting, noticeLimitedView } from '../inspect.ts'
import { withAdmin } from '../options.ts'
import { type Column, counted, printOutcomes, printRows, printStatus } from '../output.ts'
import { noticeIgnoredConfigs, setConfigs } from '../set-configs.ts'
import { AdminCommand } from './admin-command.ts'

export function topicCommand(): Command {
  return new Command('topic')
    .description('list, create, describe, alter and delete topics')
    .addCommand(list())
    .addCommand(create())
    .addCommand(describe())
    .addCommand(alter())
    .addCommand(remove())
    .addCommand(trim())
    .addCommand(partitions())
}

const columns: readonly Column<TopicDescription & { readonly queue: string | undefined }>[] = [
  { title: 'TOPIC', cell: ({ topic }) => topic },
  { title: 'PARTITIONS', cell: ({ partitions: all }) => all.length },
  { title: 'REPLICAS', cell: ({ partitions: all }) => all[0]?.replicas.length },
  {
    title: 'UNDER-REPLICATED',
    cell: ({ partitions: all }) =>
      all.filter(({ isr, replicas }) => isr.length < replicas.length).length,
  },
  {
    title: 'USED BY',
    cell: ({ isInternal, queue }) => (isInternal ? 'brokers' : queue && `queue ${queue}`),
  },
]

function list(): Command {
  return new AdminCommand('ls')
    .alias('list')
    .description('list all topics')
    .option('--internal', 'include internal topics')
    .addOption(
      new Option('--exclude-internal', 'omit internal topics (the default)').conflicts('internal'),
    )
    .option('--exclude-queues', 'omit the topics of job queues')
    .connected(
      async (
        { admin, globals, kafka },
        options: { readonly internal?: true; readonly excludeQueues?: true },
      ) => {
        const found: TopicDescription[] = []
        const includeInternal = options.internal === true
        for await (const topic of admin.topics({ includeInternal })) found.push(topic)
        const listed = found.map(({ topic, topicId }) => ({ name: topic, topicId }))
        const queues = await inspecting(kafka, ({ QueueTopics }) =>
          new QueueTopics(admin).among(listed),
        )
        const rows = found
          .map(each => ({ ...each, queue: queues.get(each.topic) }))
          .filter(({ queue }) => !options.excludeQueues || queue === undefined)
        printRows(globals, rows, columns)
        await noticeLimitedView(kafka)
      },
    )
}

interface CreateOptions {
  readonly partitions?: number
  readonly replicas?: number
  readonly config?: Readonly<Record<string, string>>
  readonly ifNotExists?: true
}

function create(): Command {
  return new AdminCommand('create')
    .description('create topics')
    .argument('<topics...>')
    .option(
      '-p, --partitions <count>',
      'partitions per topic; num.partitions by default',
      nonNegativeInteger,
    )
    .option(
      '-r, --replicas <count>',
      'the replication factor; chosen by the brokers by default',
      nonNegativeInteger,
    )
    .option(
      '-c, --config <name=value>',
      'a config to set on the topics; may be repeated',
      parseNameValue,
    )
    .option('--if-not-exists', 'do not fail if a topic already exists')
    .connected(async ({ admin, kafka }, names: string[], options: CreateOptions) => {
      await checkTopics(kafka, names, { change: 'create' })
      const { partitions: numPartitions, replicas: replicationFactor, config } = options
      const topics = names.map(topic => ({
        topic,
        ...(numPartitions === undefined ? {} : { numPartitions }),
        ...(replicationFactor === undefined ? {} : { replicationFactor }),
        ...(config === undefined ? {} : { configs: config }),
      }))
      const request = { topics, ifNotExists: options.ifNotExists === true }
      printOutcomes(
        await admin.createTopics(request, { failures: 'return' }),
        request.ifNotExists ? 'exists' : 'is created',
      )
      await noticeIgnoredConfigs(admin, { type: 'topic', name: names[0] ?? '' }, config)
    })
}

function describe(): Command {
  return new AdminCommand('describe')
    .alias('info')
    .description('show the leader, replicas, ISR and offsets of each partition')
    .argument('<topics...>')
    .connected(async ({ admin, globals }, names: string[]) => {
      const rows = (await admin.describeTopics(names)).flatMap(({ topic, partitions: all }) =>
        all.map(({ leaderId, replicas, isr }, partition) => {
          return { topic, partition, leaderId, replicas, isr }
        }),
      )
      const [lows, highs] = await Promise.all([
        offsetsOf(admin, rows, 'earliest'),
        offsetsOf(admin, rows, 'latest'),
      ])
      const found = rows.map((row, i) => ({ ...row, low: lows[i], high: highs[i] }))
      printRows(globals, found, [
        { title: 'TOPIC', cell: row => row.topic },
        { title: 'PARTITION', cell: row => row.partition },
        { title: 'LEADER', cell: row => (row.leaderId < 0 ? 'none' : row.leaderId) },
        { title: 'REPLICAS', cell: row => row.replicas.join(',') },
        { title: 'IN SYNC', cell: row => row.isr.join(',') },
        { title: 'START', cell: row => row.low },
        { title: 'END', cell: row => row.high },
      ])
    })
}

interface LedPartition extends TopicPartition {
  readonly leaderId: number
}

/** The offsets in the order of `partitions`; undefined for a partition without a leader. */
async function offsetsOf(
  admin: Admin,
  partitions: readonly LedPartition[],
  at: 'earliest' | 'latest',
): Promise<(number | undefined)[]> {
  const led = partitions.filter(({ leaderId }) => leaderId >= 0)
  const queries = led.map(({ topic, partition }) => ({ topic, partition, at }))
  const outcomes = await admin.listOffsets(queries, { failures: 'return' })
  const found = new Map(led.map((partition, i) => [partition, outcomes[i]?.value?.offset]))
  return partitions.map(partition => found.get(partition))
}

function alter(): Command {
  return new Command('alter')
    .description('change the configs or the partition count of a topic')
    .argument('<topic>')
    .option(
      '-c, --config <name=value>',
      'a config to set; an empty value (name=) restores the default; may be repeated',
      parseNameValue,
    )
    .option('-p, --partitions <count>', 'the new number of partitions', nonNegativeInteger)
    .action((name: string, { config, partitions: count }: CreateOptions, command: Command) => {
      if (config === undefined && count === undefined) {
        throw new InvalidArgumentError('--config or --partitions must be given')
      }
      return withAdmin(command, async (admin, _globals, kafka) => {
        const change = count === undefined ? undefined : 'partitions'
        await checkTopics(kafka, [name], { change, configs: Object.keys(config ?? {}) })
        if (count !== undefined) await addPartitions(admin, name, count)
        if (config !== undefined) await setConfigs(admin, { type: 'topic', name }, config)
      })
    })
}

function remove(): Command {
  return new AdminCommand('delete')
    .alias('rm')
    .description('delete topics and all their records')
    .argument('<topics...>')
    .requiredOption('--yes', 'confirm the deletion, which cannot be undone')
    .option('--if-exists', 'do not fail if a topic does not exist')
    .connected(
      async ({ admin, kafka }, topics: string[], { ifExists }: { readonly ifExists?: true }) => {
        await checkTopics(kafka, topics, { change: 'delete' })
        const outcomes = await admin.deleteTopics({ topics }, { failures: 'return' })
        printOutcomes(
          outcomes.filter(({ error }) => !ifExists || error?.code !== 'UNKNOWN_TOPIC_OR_PARTITION'),
          'is deleted',
        )
      },
    )
}

interface TrimOptions {
  readonly before: string
  readonly partitions?: readonly number[]
}

function trim(): Command {
  return new AdminCommand('trim')
    .description('delete the oldest records of a topic')
    .argument('<topic>')
    .option('-p, --partitions <list>', 'comma-separated partitions; all by default', integerList)
    .requiredOption(
      '--before <place>',
      'delete records before this point: end, a time such as 2026-01-31T12:00, or an age like 15m',
    )
    .requiredOption('--yes', 'confirm the deletion, which cannot be undone')
    .connected(
      async (
        { admin, globals, kafka },
        topic: string,
        { before, partitions: some }: TrimOptions,
      ) => {
        const limit = parseOffsetSpec(before, nodeClock.wallMs())
        if (limit === 'earliest') {
          throw new InvalidArgumentError(`--before must be 'end' or a time, got '${before}'`)
        }
        await checkTopics(kafka, [topic], { change: 'trim' })
        const places =
          limit === 'latest'
            ? await admin.fetchTopicOffsets(topic)
            : await admin.fetchTopicOffsetsByTimestamp(topic, limit)
        const offsets = new Map(places.map(({ partition, offset }) => [partition, offset]))
        const trimmed = await admin.deleteTopicRecords({
          topic,
          // An unknown partition is sent anyway, so that the broker reports the error.
          partitions: (some ?? [...offsets.keys()]).map(partition => {
            return { partition, offset: offsets.get(partition) ?? 0 }
          }),
        })
        printRows(globals, trimmed, [
          { title: 'PARTITION', cell: ({ partition }) => partition },
          { title: 'START', cell: ({ lowWatermark }) => lowWatermark },
        ])
      },
    )
}

function partitions(): Command {
  return new AdminCommand('partitions')
    .description('add partitions to a topic; this changes the partition that a key maps to')
    .argument('<topic>')
    .argument('<count>', 'the new number of partitions', nonNegativeInteger)
    .connected(async ({ admin, kafka }, topic: string, count: number) => {
      await checkTopics(kafka, [topic], { change: 'partitions' })
      await addPartitions(admin, topic, count)
    })
}

async function addPartitions(admin: Admin, topic: string, count: number): Promise<void> {
  await admin.createPartitions({ topicPartitions: [{ topic, count }] })
  printStatus(`${topic} has ${counted(count, 'partition')}`)
}
