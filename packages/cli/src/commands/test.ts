// klamm test: runs a command against a cluster that exists only while the command runs.

import type { SeededTopics, TestClusterSpec } from '@klamm/testing'
import { Command, InvalidArgumentError, Option } from 'commander'
import { parseNameValue, positive } from '../arguments.ts'
import { ChildCommand } from '../child-command.ts'
import { parseConfigFile } from '../config-file.ts'
import { Exit } from '../exit-codes.ts'
import { logLevelOption } from '../options.ts'
import { isSearch, searchFlags, searchService } from './test-search.ts'

interface TestOptions
  extends Pick<TestClusterSpec, 'zones' | 'brokersPerZone' | 'mode' | 'config' | 'logLevel'> {
  readonly topic?: SeededTopics
  readonly seed?: string
  readonly schemaRegistry?: true
  readonly oauth?: true
}

export function testCommand(): Command {
  const command = new Command('test')
    .description(
      'run a command against a new cluster in memory, with KAFKA_BROKERS, KLAMM_CONTROL_URL and ' +
        'KLAMM_CONTROL_TOKEN set, and exit with its exit code; with --act and --check, find the bugs ' +
        'of the service that it starts',
    )
    .usage('[options] -- <command...>')
    .argument('<command...>', 'the program and its arguments; no shell reads them')
    .option('--zones <count>', 'number of zones', positive, 3)
    .option('--brokers-per-zone <count>', 'brokers in each zone', positive, 1)
    .addOption(
      new Option(
        '--mode <mode>',
        'inline has the movable clock and reset; in worker and process, brokers can be paused',
      )
        .choices(['inline', 'worker', 'process'])
        .default('inline'),
    )
    .option('-c, --config <name=value>', 'a Kafka broker config; may be repeated', parseNameValue)
    .option('--topic <name[:partitions]>', 'a topic to create; may be repeated', parseTopic)
    .option('--schema-registry', 'serve a schema registry, and set SCHEMA_REGISTRY_URL')
    .option('--oauth', 'make clients authenticate with tokens from POST /v1/oauth-tokens')
    .option('--seed <file>', 'a JSON file with topics and their records, as for POST /v1/seed')
    .addOption(logLevelOption('error', 'error'))
  for (const flag of searchFlags()) command.addOption(flag)
  return command.action(test)
}

function parseTopic(text: string, before: SeededTopics = {}): SeededTopics {
  const [, name, partitions] = /^([^:]+)(?::(.*))?$/.exec(text) ?? []
  if (name === undefined) throw new InvalidArgumentError('must be such as orders or orders:3')
  const topic = partitions === undefined ? {} : { numPartitions: positive(partitions) }
  return { ...before, [name]: topic }
}

async function test(words: readonly string[], options: TestOptions, command: Command) {
  checkCommandLine(words, command)
  const { topic = {}, seed, ...spec } = options
  const seeded = seed === undefined ? {} : await readSeed(seed)
  const twice = Object.keys(topic).find(name => Object.hasOwn(seeded, name))
  if (twice !== undefined) throw new InvalidArgumentError(`--topic ${twice} is also in ${seed}`)
  const topics = { ...seeded, ...topic }
  if (isSearch(command)) return await searchService(words, { ...spec, topics })
  using child = new ChildCommand()
  // Imported on demand: `klamm --help` loads the module of every command.
  const { startTestCluster } = await import('@klamm/testing')
  await using cluster = await startTestCluster({ ...spec, topics, control: true })
  const code = await child.run(words, { ...process.env, ...cluster.control.env })
  if (code !== 0) throw new Exit(code)
}

/** Without `--`, flags of the user's command such as `--timeout` would be taken for klamm's own. */
function checkCommandLine(words: readonly string[], command: Command): void {
  const typed: readonly string[] = Reflect.get(command.parent ?? command, 'rawArgs')
  if (!typed.includes('--') || typed.length - typed.indexOf('--') - 1 !== words.length) {
    throw new InvalidArgumentError('put -- before the command, as in: klamm test -- pytest -x')
  }
  if (command.getOptionValueSourceWithGlobals('brokers') === 'cli') {
    throw new InvalidArgumentError(
      '--brokers is for commands that connect; set the size with --zones and --brokers-per-zone',
    )
  }
}

async function readSeed(path: string): Promise<SeededTopics> {
  const { parseSeed } = await import('@klamm/testing/internal/test-cluster/control/seed-file')
  return parseConfigFile(path, parseSeed)
}
