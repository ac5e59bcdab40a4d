// klamm bench: load generators for any Kafka cluster.

import { durationMs } from '@klamm/base'
import { sizeBytes } from '@klamm/node/config/size'
import { Command, InvalidArgumentError, Option } from 'commander'
import { parseNameValue } from '../arguments.ts'
import { type BenchFlags, benchOptions } from '../bench/bench-options.ts'
import type { CompareFlags } from '../bench/compare-files.ts'
import { faultKinds, parseFault } from '../bench/fault-spec.ts'
import {
  maxDurationMs,
  maxGroups,
  maxJobBytes,
  maxRate,
  maxRecordBytes,
  maxRounds,
  type Workload,
} from '../bench/settings.ts'
import { type GlobalOptions, withAdmin } from '../options.ts'

/** Flags that have no effect without another one. */
const needs = {
  backlog: 'rate',
  clusterConfig: 'cluster',
  durability: 'cluster',
  fault: 'cluster',
  threshold: 'baseline',
  maxRate: 'maxP99',
}
/** The global flags that name an existing cluster. */
const connectionFlags = [
  'brokers',
  'commandConfig',
  'peersSecretFile',
  'brokerConfig',
  'dataDirectory',
]

export function benchCommand(stopped: () => AbortSignal): Command {
  const subcommand = (workload: Workload, description: string, options: readonly Option[]) => {
    const command = new Command(workload).description(description)
    for (const option of [...options, ...runOptions(), ...comparisonOptions(), ...clusterOptions()])
      command.addOption(option)
    return command.action(async (flags: BenchFlags) => {
      checkCombination(command)
      const checked = benchOptions(workload, flags)
      const { runBench } = await import('../bench/run-bench.ts')
      if (flags.cluster !== undefined)
        return await runBench(
          checked,
          command.optsWithGlobals<GlobalOptions>(),
          undefined,
          stopped(),
        )
      await withAdmin(command, (admin, connection, kafka) =>
        runBench(checked, connection, { kafka, admin, connection }, stopped()),
      )
    })
  }
  const commands = [
    subcommand('produce', 'produce records and measure throughput and acknowledgement latency', [
      ...paceOptions(),
      ...producerOptions(),
      backlogOption(),
      groupsOption('the backlog'),
      ...topicOptions('write to this existing topic'),
    ]),
    subcommand('consume', 'read a topic repeatedly from the start and measure throughput', [
      new Option('--fill <bytes>', 'amount of data to write to the new topic before reading it')
        .argParser(byteSize(2 ** 40))
        .default(100e6, '100MB')
        .conflicts('topic'),
      sizeOption(maxRecordBytes).conflicts('topic'),
      payloadOption().conflicts('topic'),
      compressionOption().conflicts('topic'),
      ...topicOptions('read this existing topic'),
    ]),
    subcommand('latency', 'measure the end-to-end latency from producer to consumer', [
      ...paceOptions(1_000),
      ...producerOptions(),
      groupsOption('every record'),
      ...topicOptions('write to and read this existing topic'),
    ]),
    subcommand('queue', 'add and run jobs, and measure throughput and end-to-end latency', [
      ...paceOptions(),
      sizeOption(maxJobBytes),
      payloadOption(),
      new Option('--concurrency <jobs>', 'maximum number of concurrent jobs per thread')
        .argParser(upTo(100_000))
        .default(100),
      new Option(
        '--age <jobs>',
        'first give the queue this many completed jobs, and as many delayed ones',
      ).argParser(upTo(100_000_000)),
      ...placementOptions("each thread's queue", 1),
    ]),
  ]
  const bench = new Command('bench').description('measure the throughput and latency of a cluster')
  for (const command of commands) bench.addCommand(command)
  return bench.addCommand(compareCommand())
}

function compareCommand(): Command {
  const command = new Command('compare')
    .description('compare two saved results, and exit with 11 if the second is slower')
    .argument('<baseline>', 'the JSON result of the earlier run')
    .argument('<result>', 'the JSON result of the later run')
  for (const option of verdictOptions()) command.addOption(option)
  return command.action(async (baseline: string, result: string) => {
    const { compareFiles } = await import('../bench/compare-files.ts')
    compareFiles(baseline, result, command.optsWithGlobals<CompareFlags>())
  })
}

function checkCombination(command: Command): void {
  const isGiven = (name: string): boolean => command.getOptionValueSourceWithGlobals(name) === 'cli'
  const flag = (name: string): string => `--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`
  for (const [name, needed] of Object.entries(needs)) {
    if (isGiven(name) && !isGiven(needed))
      throw new InvalidArgumentError(`${flag(name)} needs ${flag(needed)}`)
  }
  const other = isGiven('cluster') ? connectionFlags.find(isGiven) : undefined
  if (other !== undefined)
    throw new InvalidArgumentError(
      `--cluster starts its own cluster, and cannot be used with ${flag(other)}`,
    )
}

function runOptions(): Option[] {
  return [
    new Option('-d, --duration <duration>', 'how long to measure, such as 30s or 5m')
      .argParser(time(1))
      .default(30_000, '30s'),
    new Option('--warm-up <duration>', 'how long to run the load before measuring; 0 to skip')
      .argParser(time(0))
      .default(5_000, '5s'),
    new Option('--threads <count>', 'number of load threads, each with its own connections')
      .argParser(upTo(64))
      .default(1),
    new Option(
      '--replay <topic>',
      'beside the load, read this existing topic from its start, again and again',
    ).conflicts('cluster'),
    new Option('--chart <file>', 'also write the result and its charts to this HTML file'),
    new Option('--save <file>', 'also write the result to this JSON file'),
  ]
}

function comparisonOptions(): Option[] {
  return [
    new Option(
      '--rounds <count>',
      'how often to repeat the run; by default once, or as often as the baseline',
    ).argParser(upTo(maxRounds)),
    new Option(
      '--baseline <file>',
      'compare with this JSON result, and exit with 11 if the run is slower',
    ),
    ...verdictOptions(),
  ]
}

function verdictOptions(): Option[] {
  return [
    new Option('--threshold <percent>', "how far a median must be from the baseline's to differ")
      .argParser(percent)
      .default(10),
    new Option('--strict', 'has no effect').hideHelp(),
  ]
}

function clusterOptions(): Option[] {
  return [
    new Option('--cluster <brokers>', 'run on a temporary cluster with this many brokers')
      .argParser(upTo(26))
      .conflicts('topic'),
    new Option(
      '--cluster-config <name=value>',
      'a broker config of the temporary cluster; may be repeated',
    ).argParser(parseNameValue),
    new Option(
      '--durability <level>',
      'whether the temporary cluster flushes a record before it is acknowledged (fsync), or leaves it in the page cache (os)',
    )
      .choices(['fsync', 'os'])
      .default('fsync'),
    new Option(
      '--fault <kind@time>',
      'inject a fault into the temporary cluster, such as kill@10s or ' +
        'slow-disk@0s,delay=50ms,broker=all,for=5s, and check for lost records; may be repeated. ' +
        `The kinds are ${faultKinds.join(', ')}`,
    ).argParser(parseFault),
  ]
}

function paceOptions(defaultRate?: number): Option[] {
  const without = defaultRate === undefined ? '; unlimited by default' : ''
  return [
    new Option('--rate <count>', `target records per second across all threads${without}`)
      .argParser(upTo(maxRate))
      .default(defaultRate),
    new Option(
      '--in-flight <count>',
      'maximum number of records in flight; the default is high enough for full throughput',
    ).argParser(upTo(1_000_000)),
    new Option(
      '--max-p99 <duration>',
      'sweep the rates, from --rate on, to find the highest with at most this p99 latency',
    )
      .argParser(time(1))
      .conflicts(['baseline', 'fault']),
    new Option('--max-rate <count>', 'the highest rate that the sweep tries').argParser(
      upTo(maxRate),
    ),
  ]
}

function producerOptions(): Option[] {
  return [
    sizeOption(maxRecordBytes),
    payloadOption(),
    new Option('--keys <count>', 'give the records this many different keys, in turn').argParser(
      upTo(1_000_000_000),
    ),
    new Option('--acks <acks>', 'wait for all in-sync replicas (all), the leader (1) or none (0)')
      .choices(['all', '-1', '1', '0'])
      .default('all'),
    compressionOption(),
  ]
}

function sizeOption(maxBytes: number): Option {
  return new Option('-s, --size <bytes>', 'the size of each record value, such as 100 or 10KiB')
    .argParser(byteSize(maxBytes))
    .default(1_024)
}

function payloadOption(): Option {
  return new Option(
    '--payload-file <file>',
    'use the whole content of this file as the value of every record',
  ).conflicts('size')
}

function groupsOption(what: string): Option {
  return new Option(
    '--groups <count>',
    `number of consumer groups, each of which reads ${what} and commits its offsets`,
  ).argParser(upTo(maxGroups))
}

function backlogOption(): Option {
  return new Option(
    '--backlog <bytes>',
    'first write this much, and measure how consumers catch up while --rate continues',
  )
    .argParser(byteSize(2 ** 40))
    .conflicts(['topic', 'maxP99'])
}

function compressionOption(): Option {
  return new Option('-z, --compression <codec>', 'the compression codec of the producer')
    .choices(['none', 'gzip', 'snappy', 'lz4', 'zstd'])
    .default('none')
}

function topicOptions(use: string): Option[] {
  return [
    new Option(
      '-t, --topic <topic>',
      `${use}; by default a temporary topic is created and deleted afterwards`,
    ).conflicts(['partitions', 'replicas', 'config']),
    ...placementOptions('the new topic', 12),
    new Option('-c, --config <name=value>', 'a config of the new topic; may be repeated').argParser(
      parseNameValue,
    ),
  ]
}

function placementOptions(of: string, partitions: number): Option[] {
  return [
    new Option('-p, --partitions <count>', `number of partitions of ${of}`)
      .argParser(upTo(10_000))
      .default(partitions),
    new Option(
      '-r, --replicas <count>',
      'the replication factor; chosen by the brokers by default',
    ).argParser(upTo(2 ** 15 - 1)),
  ]
}

function upTo(max: number): (text: string) => number {
  return text => {
    if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text)
    throw new InvalidArgumentError(`must be an integer from 1 to ${max}`)
  }
}

function percent(text: string): number {
  const value = Number(/^(\d+(?:\.\d+)?) ?%?$/.exec(text)?.[1])
  if (value < 100) return value
  throw new InvalidArgumentError('must be a percentage from 0 to below 100, such as 10')
}

function time(minMs: number): (text: string) => number {
  return text => {
    const ms = text === '0' ? 0 : durationMs(text)
    if (ms !== undefined && ms >= minMs && ms <= maxDurationMs) return ms
    throw new InvalidArgumentError(`must be a duration from ${minMs}ms to 24h, such as 30s or 5m`)
  }
}

function byteSize(maxBytes: number): (text: string) => number {
  return text => {
    // Here a whole number without a unit is a number of bytes.
    const bytes = sizeBytes(/^\d+ ?$/.test(text) ? `${text}B` : text) ?? 0
    if (bytes >= 1 && bytes <= maxBytes) return bytes
    throw new InvalidArgumentError(`must be from 1 to ${maxBytes} bytes, such as 100, 10KiB or 1MB`)
  }
}
