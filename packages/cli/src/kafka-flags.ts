// Maps flags of Apache Kafka's tools and of kcat to the equivalent klamm flags, by command.

import type { Alias } from './aliases.ts'
import { namedOffsetSpec } from './arguments.ts'

const topic = { flags: '-t, --topic <topic>', for: 'topic' }
const topics = { ...topic, for: 'topics' }
const group = { flags: '-g, --group <group>', for: 'group' }
const entity = [
  { flags: '--entity-type <type>', for: 'type', map: (type: string) => type.replace(/s$/, '') },
  { flags: '--entity-name <name>', for: 'name' },
]

/**
 * Marks a time that has no time zone as UTC. Kafka's tools read such a time as UTC, but `--to`
 * would read it as local time.
 */
function inUtc(time: string): string {
  return /T[\d:.]+$/.test(time) ? `${time}Z` : time
}

function isSamePosition(a: string, b: string): boolean {
  return (namedOffsetSpec(a) ?? a) === (namedOffsetSpec(b) ?? b)
}

export const kafkaFlags: Readonly<Record<string, readonly Alias[]>> = {
  klamm: [
    { flags: '--json', for: '--format', value: 'json' },
    { flags: '--bootstrap-server <list>', for: '--brokers' },
    { flags: '--bootstrap-servers <list>', for: '--brokers' },
    { flags: '--broker-list <list>', for: '--brokers' },
    { flags: '--producer.config <file>', for: '--command-config' },
    { flags: '--consumer.config <file>', for: '--command-config' },
  ],
  'klamm produce': [
    topic,
    { flags: '--compression-codec [codec]', for: '--compression', value: 'gzip' },
    { flags: '--request-required-acks <acks>', for: '--acks' },
    { flags: '--reader-property <name=value>', for: '--property', areCompatible: () => true },
  ],
  'klamm consume': [
    topic,
    { flags: '--from-beginning', for: '--from', value: 'start', areCompatible: isSamePosition },
    { flags: '-c, --max-messages <number>', for: '--count' },
    { flags: '-G <group>', for: '--group' },
    { flags: '-J', for: '--print', value: 'json' },
    { flags: '--formatter-property <name=value>', for: '--property', areCompatible: () => true },
  ],
  'klamm topic create': [topics, { flags: '--replication-factor <count>', for: '--replicas' }],
  'klamm topic describe': [topics],
  'klamm topic alter': [topic],
  'klamm topic delete': [topics],
  'klamm topic trim': [topic],
  'klamm topic partitions': [topic, { flags: '--partitions <count>', for: 'count' }],
  'klamm group describe': [group],
  'klamm group lag': [group],
  'klamm group seek': [
    group,
    { flags: '--to-earliest', for: '--to', value: 'start', areCompatible: isSamePosition },
    { flags: '--to-latest', for: '--to', value: 'end' },
    { flags: '--to-datetime <time>', for: '--to', map: inUtc },
  ],
  'klamm group delete': [{ ...group, for: 'groups' }],
  'klamm config get': entity,
  'klamm config set': entity,
  'klamm reassign move': [topic, { flags: '--partition <number>', for: 'partition' }],
  'klamm leader elect': [topics],
}
