// klamm consume: prints the records of a topic, one per line.

import { nodeClock } from '@klamm/base/node'
import { Command, InvalidArgumentError, Option } from 'commander'
import { nonNegativeInteger, offsetSpecHelp, parseOffsetSpec, properties } from '../arguments.ts'
import { clusterCheck } from '../consume/cluster-check.ts'
import { ConsumeRun, type ConsumeSettings } from '../consume/consuming.ts'
import { openConsumer, type Source } from '../consume/open-consumer.ts'
import { type FormatOptions, recordFormat } from '../consume/record-format.ts'
import { offsetStart } from '../consume/start-position.ts'
import { explicitTimeoutMs, type GlobalOptions, withAdmin } from '../options.ts'
import {
  openRegistry,
  type RegistryOption,
  registryOption,
  withoutCredentials,
} from '../schema/open-registry.ts'

interface ConsumeOptions extends RegistryOption {
  readonly from?: string
  readonly offset?: string
  readonly partition?: number
  readonly count?: number
  readonly exit?: true
  readonly timeoutMs?: number
  readonly group?: string
  readonly print?: FormatOptions['print']
  readonly separator?: string
  readonly property?: Readonly<Record<string, string>>
  readonly isolationLevel: Source['isolationLevel']
  readonly logicalTypes?: true
  readonly countMapEntries?: 'true' | 'false'
}

/**
 * The minimum timeout for closing the consumer. Closing first waits up to one second for a pending
 * write to standard output. The timeout must leave time to commit the offsets after that wait.
 */
const minCloseTimeoutMs = 2_000

export function consumeCommand(stopped: () => AbortSignal): Command {
  return withOptions(withoutCredentials(new Command('consume')))
    .description('write the records of a topic to standard output, until Ctrl-C')
    .argument('<topic>')
    .action(async (topic: string, options: ConsumeOptions, command: Command) => {
      const source = sourceOf(topic, options, nodeClock.wallMs())
      const format = recordFormat(formatOf(options))
      const { count = Number.POSITIVE_INFINITY, timeoutMs: idleMs } = options
      const { stopsAtEnd } = source
      const keepsWaiting = !stopsAtEnd && explicitTimeoutMs(command) === undefined
      const ended = new AbortController()
      using _requests = { [Symbol.dispose]: () => ended.abort() }
      const decode = await decoderOf(command, keepsWaiting, ended.signal)
      await withAdmin(command, async (admin, globals, kafka) => {
        const signal = stopped()
        await using consumer = await openConsumer(kafka, admin, source)
        if (count === 0) return
        await new ConsumeRun(consumer, {
          format,
          decode,
          count,
          stopsAtEnd,
          idleMs,
          joinTimeoutMs: globals.timeout * 1_000,
          closeTimeoutMs: Math.max(minCloseTimeoutMs, globals.timeout * 1_000),
          checkCluster: clusterCheck(admin, source, globals, keepsWaiting),
        }).run(signal)
      })
    })
}

function withOptions(command: Command): Command {
  return command
    .option('--from <place>', `where to start reading (end by default): ${offsetSpecHelp}`)
    .addOption(
      new Option(
        '-o, --offset <offset>',
        'start at this offset; -N for the last N records of each partition',
      ).conflicts('from'),
    )
    .addOption(
      new Option('-p, --partition <number>', 'read only this partition')
        .argParser(nonNegativeInteger)
        .conflicts('group'),
    )
    .option('-n, --count <number>', 'stop after this many records', nonNegativeInteger)
    .option('-e, --exit', 'stop at the end of the topic instead of waiting for more')
    .option(
      '--timeout-ms <ms>',
      'stop when no record has arrived for this long',
      nonNegativeInteger,
    )
    .option('-g, --group <group>', 'join this consumer group and commit offsets of printed records')
    .addOption(
      new Option(
        '--print <what>',
        'what to print for each record (value by default); key prints the key, a tab and the value',
      ).choices(['value', 'key', 'json']),
    )
    .option('-K, --separator <text>', 'print the key before each value, separated by this text')
    .option(
      '--property <name=value>',
      "set print.key or key.separator, as in Kafka's console consumer",
      properties(['print.key'], ['key.separator']),
    )
    .addOption(
      new Option(
        '--isolation-level <level>',
        'read_uncommitted also prints the records of open and aborted transactions',
      )
        .choices(['read_uncommitted', 'read_committed'])
        .default('read_committed'),
    )
    .addOption(registryOption('print Avro, Protobuf and JSON Schema records as JSON'))
    .option(
      '--logical-types',
      "print Avro's decimals, times and UUIDs as text, the form that klamm produce reads",
    )
    .addOption(
      new Option(
        '--count-map-entries <boolean>',
        "for a nested Protobuf message after a map: false if Confluent's Java or JavaScript client wrote it",
      ).choices(['true', 'false']),
    )
}

async function decoderOf(
  command: Command,
  keepsWaiting: boolean,
  ended: AbortSignal,
): Promise<ConsumeSettings['decode']> {
  const options = command.optsWithGlobals<GlobalOptions & ConsumeOptions>()
  if (!options.schemaRegistry) {
    if (options.countMapEntries)
      throw new InvalidArgumentError('--count-map-entries needs --schema-registry')
    if (options.logicalTypes)
      throw new InvalidArgumentError('--logical-types needs --schema-registry')
    return undefined
  }
  const registry = await openRegistry(options.schemaRegistry, '--schema-registry', options, ended)
  const { RecordDecoding } = await import('../consume/record-decoding.ts')
  return new RecordDecoding(registry, {
    decodesKeys: formatOf(options).print !== 'value',
    showsLogicalTypes: options.logicalTypes === true,
    countMapEntries: options.countMapEntries && options.countMapEntries === 'true',
    patienceMs: keepsWaiting ? Number.POSITIVE_INFINITY : options.timeout * 1_000,
  }).decode
}

function sourceOf(topic: string, options: ConsumeOptions, nowMs: number): Source {
  const { from, offset, partition, group: groupId, isolationLevel } = options
  const fromPlace = from === undefined ? undefined : parseOffsetSpec(from, nowMs)
  const start = offset === undefined ? fromPlace : offsetStart(offset, nowMs)
  if (typeof start === 'object' && groupId !== undefined) {
    throw new InvalidArgumentError('a numeric --offset cannot be combined with --group')
  }
  return { topic, partition, groupId, start, stopsAtEnd: options.exit === true, isolationLevel }
}

function formatOf({ print, separator, property = {} }: ConsumeOptions): FormatOptions {
  const isKeyed = separator !== undefined || property['print.key'] === 'true'
  if (isKeyed && (print ?? 'key') !== 'key') {
    throw new InvalidArgumentError(`-K and print.key cannot be combined with --print ${print}`)
  }
  return {
    print: isKeyed ? 'key' : (print ?? 'value'),
    separator: separator ?? property['key.separator'] ?? '\t',
    isTerminal: process.stdout.isTTY === true,
  }
}
