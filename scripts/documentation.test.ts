// Checks that the tables in the documentation match the code: the lists of options, errors, events
// and channels, and the default of each option.

import { existsSync } from 'node:fs'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { seededRandom } from '../packages/base/src/index.ts'
import { tuningSettings } from '../packages/broker/src/config/tuning.ts'
import type { AccessRow } from '../packages/broker/src/security/authorization/acl-rule.ts'
import { accessTable } from '../packages/broker/src/security/authorization/acl-table.ts'
import { resolveConsumerOptions } from '../packages/client/src/consumer/consumer-options.ts'
import { diagnostics } from '../packages/client/src/diagnostics.ts'
import { KafkaError, type KafkaErrorCode } from '../packages/client/src/errors.ts'
import { resolveOptions } from '../packages/client/src/options.ts'
import { resolveProducerOptions } from '../packages/client/src/producer/resolve-options.ts'
import { resolveShareOptions } from '../packages/client/src/share/share-options.ts'
import { checkSpec } from '../packages/cluster/src/spec.ts'
import { metrics as brokerMetrics } from '../packages/node/src/metrics/exposition.ts'
import { healthMetrics } from '../packages/node/src/metrics/health-metrics.ts'
import { healthCodes } from '../packages/protocol/src/health-codes.ts'
import { readFile } from './repository.ts'

/** The rows of the table under `heading`, as trimmed cells, without the two header rows. */
function table(page: string, heading: string): string[][] {
  const text = readFile(`docs/${page}.md`)
  const section = text.slice(text.indexOf(`\n## ${heading}\n`)).split('\n## ')[1] ?? ''
  const rows = section.split('\n').filter(line => line.startsWith('|'))
  return rows.slice(2).map(row =>
    row
      .split('|')
      .slice(1, -1)
      .map(cell => cell.trim()),
  )
}

/** The names of the members of an interface. */
function membersOf(file: string, declaration: string): string[] {
  const source = readFile(file)
  const [body = ''] = source.slice(source.indexOf(`export interface ${declaration}`)).split('\n}\n')
  return [...body.matchAll(/^ {2}(?:readonly )?'?([\w.]+)'?\??:/gm)].map(([, name]) => name ?? '')
}

/** Converts the documented default of an option to the value that a user would pass. */
function written(option: string, text: string): unknown {
  const [first = text, second = ''] = text.split(' to ')
  if (option === 'retry') return { initialMs: written('', first), maxMs: written('', second) }
  if (text.startsWith('`')) {
    const name = text.slice(1, -1)
    return option === 'assignors' ? [name] : name
  }
  if (text === 'true' || text === 'false') return text === 'true'
  const [, number, unit = ''] = /^(\d+) ?(\w*)$/.exec(text) ?? []
  const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000, MiB: 2 ** 20 }
  return number === undefined ? undefined : Number(number) * (units[unit] ?? 1)
}

interface OptionTable {
  readonly page: string
  readonly heading: string
  readonly names: readonly string[]
  /** The required options. */
  readonly given: Readonly<Record<string, unknown>>
  readonly resolve: (options: never) => object
}

const handlerOptions = membersOf(
  'packages/client/src/consumer/handler-options.ts',
  'ConsumerHandlerOptions',
)

const optionTables: readonly OptionTable[] = [
  {
    page: 'reference/options',
    heading: 'Kafka',
    // `defaults` is only accepted.
    names: membersOf('packages/client/src/options.ts', 'KafkaOptions').filter(
      name => name !== 'defaults',
    ),
    given: { brokers: 'a' },
    resolve: resolveOptions,
  },
  {
    page: 'reference/options',
    heading: 'Producer',
    names: membersOf('packages/client/src/producer/producer-options.ts', 'ProducerOptions'),
    given: {},
    resolve: options => resolveProducerOptions(options, seededRandom(1)),
  },
  {
    page: 'reference/options',
    heading: 'Consumer',
    names: [
      ...membersOf('packages/client/src/consumer/consumer-options.ts', 'ConsumerOptions'),
      ...handlerOptions,
      ...membersOf('packages/client/src/consumer/rebalance-hooks.ts', 'RebalanceHooks'),
    ],
    given: { groupId: 'g' },
    resolve: resolveConsumerOptions,
  },
  {
    page: 'reference/share-consumer',
    heading: 'Options',
    names: [
      ...membersOf('packages/client/src/share/share-options.ts', 'ShareConsumerOptions'),
      ...handlerOptions,
    ],
    given: { groupId: 'g', topics: ['t'] },
    resolve: resolveShareOptions,
  },
  {
    page: 'reference/options',
    heading: 'startCluster',
    names: [
      ...readFile('packages/cluster/src/spec.ts').matchAll(
        /^ {2}(\w+): z$|^ {2}(\w+): (?:z|\w+Option)\.|^ {2}\.\.\.optionalTuning,/gm,
      ),
    ].flatMap(([, alone, first]) => alone ?? first ?? Object.keys(tuningSettings)),
    given: {},
    resolve: checkSpec,
  },
]

for (const { page, heading, names, given, resolve } of optionTables) {
  const rows = table(page, heading).flatMap(([options = '', text = '']) => {
    return [...options.matchAll(/`(\w+)`/g)].map(([, option]) => [option ?? '', text] as const)
  })

  test(`${heading} in docs/${page}.md lists every option, in the order of the code`, () => {
    expect(rows.map(([option]) => option)).toEqual(names)
  })

  test(`the defaults of ${heading} in docs/${page}.md match the code`, () => {
    const resolved: Readonly<Record<string, unknown>> = { ...resolve(given as never) }
    for (const [option, text] of rows) {
      if (option in given) continue
      // The actual linger time depends on the requests in flight, so the docs give a maximum.
      if (option === 'lingerMs') expect(text).toBe(`up to ${resolved.lingerMs} ms`)
      else if (text === '') expect([option, resolved[option] ?? []]).toEqual([option, []])
      else {
        const explicit = { ...given, [option]: written(option, text) }
        expect([option, inspect(resolve(explicit as never))]).toEqual([option, inspect(resolved)])
      }
    }
  })
}

test('the errors page lists every client error code, and marks the retriable errors', () => {
  const [, union = ''] = readFile('packages/client/src/errors.ts').split(
    'export type ClientErrorCode =',
  )
  const codes = [...(union.split('\n\n')[0] ?? '').matchAll(/'(ERR_\w+)'/g)].map(([, code]) => code)
  const rows = table('reference/errors', 'Client errors')
  expect(rows.map(([code]) => code)).toEqual(codes.map(code => `\`${code}\``))
  for (const row of [...rows, ...table('reference/errors', 'Broker errors')]) {
    const code = (row[0] ?? '').slice(1, -1) as KafkaErrorCode
    const { errno, retriable } = new KafkaError(code, '')
    expect([code, errno ?? codes.includes(code)]).not.toContain(false)
    expect([code, row[1]]).toEqual([code, retriable ? 'yes' : 'no'])
  }
})

test('the reference lists every API with its required ACLs', () => {
  const rows: readonly (readonly [string, AccessRow])[] = Object.entries(accessTable)
  const needed = rows.map(([api, { whole, items = [], additionalChecks }]) => {
    const texts = [whole?.text, ...items.map(({ need }) => need.text), additionalChecks]
    return [api, [...new Set(texts.filter(text => text !== undefined))].join('; ') || '–']
  })
  const documented = table('reference/acls', 'By API').flatMap(([apis = '', acls]) =>
    apis.split(', ').map(api => [api, acls]),
  )
  expect(documented.toSorted()).toEqual(needed.toSorted())
})

test('every file that the threat table cites exists', () => {
  const held = readFile('docs/internals/threats.md')
  const files = [...held.matchAll(/`([\w./-]+\.ts)`/g)].map(([, file]) => file ?? '')
  expect(files.length).toBeGreaterThan(30)
  const missing = files.filter(file => {
    return !['', 'packages/', 'packages/broker/src/'].some(place => existsSync(place + file))
  })
  expect(missing).toEqual([])
})

test('the monitoring page lists every consumer event', () => {
  const events = table('operate/monitoring', 'Consumer events').map(([name]) => name)
  const declared = membersOf('packages/client/src/consumer/events.ts', 'ConsumerEvents')
  expect(events).toEqual(declared.map(name => `\`${name}\``))
})

test('the reference lists every diagnostics channel with its fields', () => {
  const source = readFile('packages/client/src/diagnostics.ts')
  const requestFields = membersOf('packages/client/src/network/call.ts', 'RequestTrace').join(', ')
  const declared = Object.entries(diagnostics).map(([property, channel]) => {
    const [comment = ''] = source.split(`\n  ${property}: `)[0]?.split('/**').slice(-1) ?? []
    const [, fields = requestFields] = /\{ ([^}]+) \}/.exec(comment) ?? []
    const isTraced = 'asyncEnd' in channel
    const { name } = isTraced ? channel.start : channel
    const [, path] = /klamm:client:(.*?)(?::start)?$/.exec(String(name)) ?? []
    return [`\`${path}\``, isTraced ? 'traced' : '', `\`${fields}\``]
  })
  const rows = table('reference/metrics', 'Client channels')
  const documented = rows.map(([name, kind, told]) => [name, kind, told?.replace(/.*: /, '')])
  expect(documented).toEqual(declared)
})

const metrics = { ...brokerMetrics, ...healthMetrics }

test('the reference lists exactly the codes of health, with their places in the runbook', () => {
  const documented = table('reference/diagnoses', 'Health codes').map(([codes = '', link = '']) => [
    /runbook\.md#([\w-]+)/.exec(link)?.[1],
    codes.match(/\w+/g),
  ])
  expect(Object.fromEntries(documented)).toEqual(healthCodes)
})

test('the reference lists exactly the metrics that are exposed', () => {
  const documented = table('reference/metrics', 'Broker metrics').flatMap(([names = '']) => {
    const [first = '', ...others] = [...names.matchAll(/`(\w+)`/g)].map(([, name]) => name ?? '')
    return first.endsWith('_') ? others.map(name => first + name) : [first, ...others]
  })
  expect(documented.toSorted()).toEqual(Object.keys(metrics).toSorted())
})

test.each(['grafana.json', 'alerts.yaml'])('%s queries only metrics that exist', page => {
  const used = readFile(`docs/observability/${page}`).match(/\b(kafka|klamm)_\w+/g) ?? []
  const known = (name: string) => name in metrics || name.replace(/_(bucket|count)$/, '') in metrics
  expect(used.length).toBeGreaterThan(9)
  expect(used.filter(name => !known(name))).toEqual([])
})
