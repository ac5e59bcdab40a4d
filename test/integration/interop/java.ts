// Apache Kafka's own tools as a client of the interop suite. KAFKA_HOME must be the directory that
// contains Kafka's `libs`. This client is only run manually, because each call starts a JVM.

import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { spawn } from '@klamm/base/fixture'
import {
  type InteropClient,
  kip848,
  type MortalMember,
  type Seen,
  sessionTimeoutMs,
} from './client.ts'

/** Undefined if Kafka's tools are not available. */
export const kafkaHome = process.env.KAFKA_HOME

const assignors = {
  'cooperative-sticky': 'CooperativeStickyAssignor',
  sticky: 'StickyAssignor',
  range: 'RangeAssignor',
  roundrobin: 'RoundRobinAssignor',
}
const nothing = '\\N'

function start(tool: string, args: readonly string[]) {
  const java = ['-cp', `${kafkaHome}/libs/*`, '-XX:TieredStopAtLevel=1', '-Xmx256m']
  return spawn('java', [...java, `org.apache.kafka.tools.${tool}`, ...args])
}

/** Resolves with the tool's standard output; rejects if it fails. */
export async function runTool(
  brokers: readonly string[],
  tool: string,
  args: readonly string[],
  input = '',
): Promise<string> {
  const child = start(tool, ['--bootstrap-server', brokers.join(','), ...args])
  const exited = new Promise(resolve => child.once('close', resolve))
  child.stdin.on('error', () => {}).end(input)
  const [out, errors] = await Promise.all([text(child.stdout), text(child.stderr), exited])
  if (child.exitCode !== 0) throw new Error(`${tool} ${args.join(' ')}: ${out}${errors}`)
  return out
}

export function openJava(brokers: readonly string[]): InteropClient {
  const bootstrap = ['--bootstrap-server', brokers.join(',')]
  const run = (tool: string, args: readonly string[], input = '') =>
    runTool(brokers, tool, args, input)
  const offsetAt = async (topic: string, timestamp: number): Promise<number> => {
    const place = ['--topic-partitions', `${topic}:0`, '--time', `${timestamp}`]
    return Number((await run('GetOffsetShell', place)).trim().split(':').at(-1))
  }
  const join = (groupId: string, topic: string, assignor: string): MortalMember => {
    const group = ['--group-id', groupId, '--topic', topic, '--verbose']
    return member([...bootstrap, ...group, ...protocolOptions(assignor)])
  }
  return {
    name: 'java',
    assignors: [...Object.keys(assignors), kip848],
    setsTimestamps: false,
    readsCommitted: true,

    async send(topic, batches, { compression = 'none', isIdempotent = false }) {
      const reader = { 'parse.headers': true, 'parse.key': true, 'null.marker': nothing }
      const options = ['--topic', topic, '--compression-codec', compression]
      const idempotence = ['--command-property', `enable.idempotence=${isIdempotent}`]
      const lines = batches.flat().map(({ headers, key, value }) => {
        const pairs = headers.map(([name, each]) => `${name}:${each}`).join(',')
        return `${[pairs || nothing, key ?? nothing, value ?? nothing].join('\t')}\n`
      })
      const properties = listed('--reader-property', reader)
      await run('ConsoleProducer', [...options, ...idempotence, ...properties], lines.join(''))
    },

    async read(topic, count, { from = { offset: 0 }, isUncommitted = false } = {}) {
      const offset = 'offset' in from ? from.offset : await offsetAt(topic, from.timestamp)
      const place = ['--topic', topic, '--partition', '0', '--offset', `${offset}`]
      const level = ['--isolation-level', isUncommitted ? 'read_uncommitted' : 'read_committed']
      const shown = ['timestamp', 'partition', 'offset', 'headers', 'key', 'value']
      const format = listed('--formatter-property', {
        'null.literal': nothing,
        ...Object.fromEntries(shown.map(each => [`print.${each}`, true])),
      })
      const limit = ['--max-messages', `${count}`]
      const out = await run('consumer.ConsoleConsumer', [...place, ...level, ...limit, ...format])
      return out.trimEnd().split('\n').map(seenOf)
    },

    join: async (...place) => join(...place),
    joinMortal: join,
    topics: async () => (await run('TopicCommand', ['--list'])).trim().split('\n'),

    admin: {
      async createTopic(topic, partitions) {
        const options = ['--create', '--topic', topic, '--partitions', `${partitions}`]
        await run('TopicCommand', options)
      },
      async deleteTopic(topic) {
        await run('TopicCommand', ['--delete', '--topic', topic])
      },
      async partitions(topic) {
        const out = await run('TopicCommand', ['--describe', '--topic', topic])
        return Number(/PartitionCount: (\d+)/.exec(out)?.[1])
      },
      async grow(topic, partitions) {
        await run('TopicCommand', ['--alter', '--topic', topic, '--partitions', `${partitions}`])
      },
      async setConfig(topic, name, value) {
        await run('ConfigCommand', [
          ...entity(topic),
          '--alter',
          '--add-config',
          `${name}=${value}`,
        ])
      },
      async config(topic, name) {
        const out = await run('ConfigCommand', [...entity(topic), '--describe'])
        return out
          .split(/\s+/)
          .find(each => each.startsWith(`${name}=`))
          ?.slice(name.length + 1)
      },
      async groups() {
        const lines = (await run('GroupsCommand', ['--list'])).split('\n')
        return lines.map(line => line.split(' ')[0] ?? '')
      },
      async describeGroup(groupId) {
        const options = ['--describe', '--state', '--group', groupId]
        const out = await run('consumer.group.ConsumerGroupCommand', options)
        const [state = '', members] = out.trimEnd().split(/\s+/).slice(-2)
        return [state, Number(members)]
      },
      async deleteGroup(groupId) {
        await run('consumer.group.ConsumerGroupCommand', ['--delete', '--group', groupId])
      },
    },
  }
}

const entity = (topic: string): string[] => ['--entity-type', 'topics', '--entity-name', topic]

/** Builds the arguments `--option name=value` for each property. */
function listed(option: string, properties: Readonly<Record<string, unknown>>): string[] {
  return Object.entries(properties).flatMap(([name, value]) => [option, `${name}=${value}`])
}

/** Parses an output line of the console consumer. */
function seenOf(line: string): Seen {
  const [time, partition, offset, headers = '', key = '', value = ''] = line.split('\t')
  const pairs = headers === 'NO_HEADERS' ? [] : headers.split(',')
  return {
    partition: Number(partition?.split(':')[1]),
    offset: Number(offset?.split(':')[1]),
    headers: pairs.map(pair => pair.split(':') as [string, string]),
    key: key === nothing ? null : key,
    value: value === nothing ? null : value,
    timestamp: Number(time?.split(':')[1]),
  }
}

/** An event of the verifiable consumer. */
interface ConsumerEvent {
  readonly name: string
  readonly partitions: readonly { readonly partition: number }[]
}

function protocolOptions(assignor: string): string[] {
  if (assignor === kip848) return ['--group-protocol', 'consumer']
  const name = assignors[assignor as keyof typeof assignors]
  const strategy = ['--assignment-strategy', `org.apache.kafka.clients.consumer.${name}`]
  return [...strategy, '--session-timeout', `${sessionTimeoutMs}`]
}

function member(options: readonly string[]): MortalMember {
  const child = start('VerifiableConsumer', options)
  const exited = new Promise(resolve => child.once('exit', resolve))
  const seen: Seen[] = []
  const owned = new Set<number>()
  createInterface(child.stdout).on('line', line => {
    const event = JSON.parse(line) as ConsumerEvent
    if (event.name === 'record_data') {
      seen.push(event as unknown as Seen)
    }
    for (const { partition } of event.partitions ?? []) {
      if (event.name === 'partitions_assigned') owned.add(partition)
      if (event.name === 'partitions_revoked') owned.delete(partition)
    }
  })
  return {
    seen,
    owned: () => [...owned],
    async leave() {
      child.kill('SIGTERM')
      await exited
    },
    die: () => void child.kill('SIGKILL'),
  }
}
