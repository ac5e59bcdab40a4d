// klamm produce: sends each line of standard input to a topic as one record.

import { Command, InvalidArgumentError, Option } from 'commander'
import { nonNegativeInteger, parseNameValue, properties } from '../arguments.ts'
import { checkTopics } from '../inspect.ts'
import { explicitTimeoutMs, withAdmin } from '../options.ts'
import type { ProduceSettings } from '../produce/producing.ts'
import { withRegistry, withRegistryOption } from '../schema/open-registry.ts'

interface ProduceOptions {
  readonly valueSchema?: string
  readonly valueMessage?: string
  readonly keySchema?: string
  readonly keyMessage?: string
  readonly key?: string
  readonly separator?: string
  readonly partition?: number
  readonly header?: Readonly<Record<string, string>>
  readonly compression?: ProduceSettings['compression']
  readonly acks: 'all' | '-1' | '1' | '0'
  readonly binary?: true
  readonly property?: Readonly<Record<string, string>>
}

export function produceCommand(): Command {
  const command = new Command('produce')
    .description('write each line of standard input to a topic as one record')
    .argument('<topic>')
    .option(
      '-k, --key <key>',
      'the key for all records; with -K, the key for lines that do not contain the separator',
    )
    .option(
      '-K, --separator <text>',
      'split each line into key and value at the first occurrence of this text',
    )
    .option(
      '-p, --partition <number>',
      'the partition to write to; by default it is chosen from the key',
      nonNegativeInteger,
    )
    .option(
      '-H, --header <name=value>',
      'a header to add to every record; may be repeated',
      parseNameValue,
    )
    .addOption(
      new Option('-z, --compression <codec>').choices(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
    )
    .addOption(
      new Option(
        '--acks <acks>',
        'all and -1 wait for all in-sync replicas; 1 and 0 both wait only for the leader',
      )
        .choices(['all', '-1', '1', '0'])
        .default('all'),
    )
    .option(
      '--binary',
      'treat the input as bytes: split only at LF, and keep CR and any byte order mark',
    )
    .option(
      '--property <name=value>',
      "set parse.key, key.separator or ignore.error, as in Kafka's console producer",
      properties(['parse.key', 'ignore.error'], ['key.separator']),
    )
    .option(
      '--value-schema <subject[:version]>',
      'read values as JSON, and encode them with this schema; by default its latest version',
    )
    .option('--key-schema <subject[:version]>', 'the same for keys')
    .option('--value-message <name>', 'the Protobuf message of values; by default the first')
    .option('--key-message <name>', 'the same for keys')
  return withRegistryOption(command).action(
    async (topic: string, options: ProduceOptions, command: Command) => {
      const settings = {
        ...settingsOf(options),
        encoders: await encodersOf(options, command),
        topic,
        deliveryTimeoutMs: explicitTimeoutMs(command),
      }
      const { ProduceRun } = await import('../produce/producing.ts')
      await withAdmin(command, async (admin, _globals, kafka) => {
        await checkTopics(kafka, [topic], { change: 'produce' })
        await new ProduceRun(kafka, admin, settings).run()
      })
    },
  )
}

async function encodersOf(
  options: ProduceOptions,
  command: Command,
): Promise<ProduceSettings['encoders']> {
  const { keySchema, keyMessage, valueSchema, valueMessage } = options
  for (const part of ['key', 'value'] as const) {
    if (options[`${part}Message`] === undefined || options[`${part}Schema`] !== undefined) continue
    throw new InvalidArgumentError(`--${part}-message needs --${part}-schema`)
  }
  if (keySchema === undefined && valueSchema === undefined) {
    // The variable may be set for other commands.
    if (command.getOptionValueSource('schemaRegistry') !== 'cli') return {}
    throw new InvalidArgumentError(
      '--schema-registry needs --value-schema SUBJECT or --key-schema SUBJECT',
    )
  }
  const { key, separator } = settingsOf(options)
  if (keySchema !== undefined && (key ?? separator) === undefined) {
    throw new InvalidArgumentError('--key-schema needs keys: give -K or -k')
  }
  const { lineEncoder } = await import('../schema/line-encoding.ts')
  return await withRegistry(command, async registry => ({
    key: await lineEncoder(registry, 'key', keySchema, keyMessage),
    value: await lineEncoder(registry, 'value', valueSchema, valueMessage),
  }))
}

function settingsOf(
  options: ProduceOptions,
): Omit<ProduceSettings, 'topic' | 'deliveryTimeoutMs' | 'encoders'> {
  const { key, acks, property = {} } = options
  if (options.separator !== undefined && (property['parse.key'] ?? property['key.separator'])) {
    throw new InvalidArgumentError('-K cannot be combined with parse.key or key.separator')
  }
  const isKeyed = property['parse.key'] === 'true'
  return {
    key,
    separator: isKeyed ? (property['key.separator'] ?? '\t') : options.separator,
    isSeparatorOptional: key !== undefined || property['ignore.error'] === 'true',
    isBinary: options.binary === true,
    partition: options.partition,
    headers: options.header,
    compression: options.compression ?? 'none',
    // `--acks 0` is treated as 1: without acknowledgements there would be no backpressure, and no
    // way to report which records were stored.
    acks: acks === '1' || acks === '0' ? 1 : 'all',
  }
}
