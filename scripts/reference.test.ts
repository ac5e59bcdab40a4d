// The pages in docs/reference are generated from the tables in the code.

import { expect, test } from 'vitest'
import { handlers } from '../packages/broker/src/apis/index.ts'
import { type ConfigDefinition, isInEffect } from '../packages/broker/src/config/definition.ts'
import {
  brokerDefinitions,
  staticBrokerDefinitions,
  topicDefinitions,
} from '../packages/broker/src/config/definitions.ts'
import { staticLayers, topicValue } from '../packages/broker/src/config/effective.ts'
import { maxConnections } from '../packages/broker/src/limits.ts'
import { newProgram } from '../packages/cli/src/program.ts'
import { defaultConfig, replicationDefaults } from '../packages/node/src/config/config-defaults.ts'
import { variableOf } from '../packages/node/src/settings/broker-environment.ts'
import { brokerFileSchema } from '../packages/node/src/settings/broker-file.ts'

type Command = Awaited<ReturnType<typeof newProgram>>
type Row = readonly string[]

async function expectPage(name: string, title: string, parts: readonly string[]): Promise<void> {
  const note =
    'Generated from the code. To update this page, run `npx vitest run scripts/reference -u`.'
  const page = `${[`# ${title}`, note, ...parts].join('\n\n')}\n`
  await expect(page).toMatchFileSnapshot(`../docs/reference/${name}.md`)
}

/** Every row must have a description, which is its last cell. */
function table(titles: Row, rows: readonly Row[]): string {
  expect(rows.filter(row => row.at(-1) === '')).toEqual([])
  const line = (row: Row) => `| ${row.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(titles), `|${'---|'.repeat(titles.length)}`, ...rows.map(line)].join('\n')
}

function code(value: unknown): string {
  return `\`${value}\``
}

/** Escapes plain text for Markdown, except inside code spans. */
function plain(text: string): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, found => (found.length === 1 ? `\\${found}` : found))
}

function inEffect(definitions: ReadonlyMap<string, ConfigDefinition>) {
  return [...definitions]
    .filter(([, each]) => isInEffect(each))
    .sort(([a], [b]) => (a < b ? -1 : 1))
}

function configType({ type, oneOf }: ConfigDefinition): string {
  return oneOf === undefined ? type : `${type}: ${oneOf.filter(Boolean).map(code).join(', ')}`
}

function configValue(value: string | undefined): string {
  if (value === undefined) return 'none'
  return value === '' ? 'empty' : code(value)
}

/** Defaults that the code limits or replaces after it has read them. */
const adjustedDefaults = new Map([
  ['listeners', 'from `host` and `port`, or `clients` in the broker file'],
  [
    'max.connections',
    `what fits into the memory budget; at most ${code(maxConnections)}, even if it is set`,
  ],
  ['offsets.topic.replication.factor', '`3`, at most the number of brokers'],
  ['queued.max.request.bytes', 'a share of the memory budget'],
  ['log.cleaner.dedupe.buffer.size', 'a share of the memory budget, at most 128 MiB'],
  ['replica.fetch.response.max.bytes', 'a share of the memory budget, at most 10 MiB'],
  ['socket.request.max.bytes', 'a quarter of the memory budget, at most 100 MiB'],
])

/** `read` gives the value of a config, given the static configs that Klamm sets by default. */
function configDefault(
  read: (defaults: ReadonlyMap<string, string>) => string | undefined,
): string {
  const [hosts, two, one] = [3, 2, 1].map(count => read(new Map(replicationDefaults(count))))
  const local = read(new Map(defaultConfig(3)))
  if (local !== hosts) return `${configValue(local)}; with a broker file ${configValue(hosts)}`
  if (one === hosts) return configValue(hosts)
  if (one === two) return `${configValue(hosts)}; with fewer than three brokers ${configValue(one)}`
  return `${configValue(hosts)}, at most the number of brokers`
}

function brokerConfigRow([name, definition]: [string, ConfigDefinition]): Row {
  const { update, doc = '' } = definition
  const dynamic = update === 'clusterWide' ? 'yes' : update === 'clusterOnly' ? 'cluster' : 'no'
  const [topicName, { synonyms = [] } = {}] =
    inEffect(topicDefinitions).find(([, each]) => each.synonyms?.includes(name)) ?? []
  const preferred = synonyms.slice(0, synonyms.indexOf(name)).map(code).join(' or ')
  const unless = preferred === '' ? '' : `, unless ${preferred} is set`
  return [
    code(name),
    configType(definition),
    adjustedDefaults.get(name) ?? configDefault(own => own.get(name) ?? definition.default),
    staticBrokerDefinitions.has(name) ? dynamic : 'only',
    topicName === undefined
      ? plain(doc)
      : `Default of the topic config ${code(topicName)}${unless}.`,
  ]
}

test('the config reference is up to date', async () => {
  const topicRows = inEffect(topicDefinitions).map(([name, definition]) => [
    code(name),
    configType(definition),
    configDefault(own => topicValue(name, new Map(), staticLayers(own))),
    plain(definition.doc ?? ''),
  ])
  await expectPage('configs', 'Broker and topic configs', [
    'These configs are in effect. [Configuration](configuration.md) explains how to set them, and lists those that have no\n' +
      'effect or are rejected. With a broker file, the defaults count voters instead of brokers. A\n' +
      '[provisioned cluster](../run/provisioning.md) also sets configs from its `cluster.yaml`.',
    '## Topic configs',
    'All topic configs are dynamic.',
    table(['config', 'type', 'default', 'description'], topicRows),
    '## Broker configs',
    'Dynamic: `yes`, at run time for one broker or for all; `cluster`, at run time for all brokers only; `only`, at run time\n' +
      'but not at start; `no`, a change needs a restart.',
    table(
      ['config', 'type', 'default', 'dynamic', 'description'],
      inEffect(brokerDefinitions).map(brokerConfigRow),
    ),
  ])
})

test('the API reference is up to date', async () => {
  const apis = (callers: 'anyone' | 'peer') =>
    table(
      ['key', 'API', 'versions', 'handled by'],
      handlers
        .filter(({ allowedCallers }) => allowedCallers === callers)
        .map(({ schema, versions, runsOn }) => {
          return [`${schema.key}`, schema.name, [...new Set(versions)].join('–'), runsOn]
        }),
    )
  await expectPage('apis', 'Kafka APIs and versions', [
    'Any broker accepts a request that the controller handles, and forwards it. See also the\n' +
      '[differences from Apache Kafka](kafka-differences.md) and the [required ACLs](acls.md).',
    '## Client APIs',
    'As in Kafka, ApiVersions advertises Produce from version 0, although the oldest versions are not served.',
    apis('anyone'),
    '## Inter-broker APIs',
    'Client listeners neither advertise nor accept these.',
    apis('peer'),
  ])
})

function commandSections(command: Command, name: string): string[] {
  const help = command.createHelp()
  const rows = [
    ...help.visibleArguments(command).map(each => [each.name(), help.argumentDescription(each)]),
    ...help.visibleOptions(command).map(each => [each.flags, help.optionDescription(each)]),
  ]
    .filter(([term]) => term !== '-h, --help')
    .map(([term, text = '']) => [code(term), plain(text) || '–'])
  const aliases = command.aliases().map(alias => ` Alias: ${code(alias)}.`)
  const summary = plain(command.description()).replace(/\.$/, '')
  const below = help.visibleCommands(command).filter(each => command.commands.includes(each))
  return [
    `${name.split(' ').length > 2 ? '###' : '##'} ${name}`,
    `${code(`${name} ${command.usage()}`.trim())}: ${summary}.${aliases.join('')}`,
    ...(rows.length === 0 ? [] : [table(['argument or flag', 'description'], rows)]),
    ...below.flatMap(each => commandSections(each, `${name} ${each.name()}`)),
  ]
}

test('the CLI reference is up to date', async () => {
  await expectPage('cli', 'Commands and flags', [
    'The flags of `klamm` itself apply to every command that connects to a cluster. [The klamm command](../operate/cli.md) is the guide.',
    ...commandSections(await newProgram([]), 'klamm'),
  ])
})

interface Schema {
  readonly type?: string | readonly string[]
  readonly description?: string
  readonly default?: unknown
  readonly const?: unknown
  readonly enum?: readonly string[]
  readonly anyOf?: readonly Schema[]
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
}

function keyType(schema: Schema): string {
  if (schema.const !== undefined) return code(schema.const)
  const choices = schema.enum?.map(code) ?? schema.anyOf?.map(keyType)
  const types = [schema.type ?? []].flat()
  const names = types.map(type => ({ object: 'mapping', array: 'list' })[type] ?? type)
  return (choices ?? names).join(', ')
}

function keyRows({ properties = {}, required = [], items }: Schema, prefix: string): Row[] {
  if (items !== undefined) return keyRows(items, prefix.replace(/\.$/, '[].'))
  return Object.entries(properties).flatMap(([key, schema]) => {
    const hasDefault = schema.default !== undefined && typeof schema.default !== 'object'
    const absent = required.includes(key) ? 'required' : hasDefault ? code(schema.default) : ''
    const hasVariable = schema.properties === undefined && !prefix.includes('[]')
    const name = variableOf((prefix + key).split('.')) + (key === 'config' ? '_*' : '')
    const variable = hasVariable ? code(name) : ''
    const row = [code(prefix + key), variable, keyType(schema), absent, schema.description ?? '']
    return [row, ...keyRows(schema, `${prefix}${key}.`)]
  })
}

test('the broker file reference is up to date', async () => {
  await expectPage('broker-file', 'Keys of the broker file', [
    'The file of `klamm broker --config`, its [environment variables](../run/several-machines.md#environment-variables), and the options of\n' +
      '[`startBroker`](../run/several-machines.md#inside-your-service). [Several machines](../run/several-machines.md) has an example. A nested key is required only if its\n' +
      'parent is present. The keys under `config` are [broker configs](configs.md#broker-configs).',
    table(
      ['key', 'variable', 'type', 'default', 'description'],
      keyRows(brokerFileSchema() as Schema, ''),
    ),
  ])
})
