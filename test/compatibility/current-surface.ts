// Everything that the code offers to programs and scripts: exports and options, commands and flags,
// exit codes, keys of the broker file, configs, HTTP routes, metrics and Kafka API versions.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { temporaryDirectory } from '@klamm/base/fixture'
import { createLogger } from '@klamm/base/node'
import { startCluster } from '@klamm/cluster'
import { ApiVersions } from '@klamm/protocol'
import type { Command } from 'commander'
import { groupConfigs } from '../../packages/broker/src/config/group-configs.ts'
import {
  staticConfigNames,
  topicConfigNames,
} from '../../packages/broker/src/config/static-config.ts'
import { routes as schemaRoutes } from '../../packages/broker/src/schema-registry/routes.ts'
import { exitCodes } from '../../packages/cli/src/exit-codes.ts'
import { newProgram } from '../../packages/cli/src/program.ts'
import { apiRoutes } from '../../packages/console/src/server/routes/index.ts'
import { sessionRoutes } from '../../packages/console/src/server/routes/session.ts'
import { autoScalingHandlers } from '../../packages/msk/src/api/auto-scaling.ts'
import { routes as mskRoutes } from '../../packages/msk/src/api/index.ts'
import { healthText } from '../../packages/node/src/metrics/health-metrics.ts'
import { paths } from '../../packages/node/src/metrics/routes.ts'
import { brokerFileSchema } from '../../packages/node/src/settings/broker-file.ts'
import { RawClient } from '../integration/raw-client.ts'
import { leaves, missingFrom, type Surface } from './surface.ts'
import { typedSurface } from './typed-surface.ts'

/** `released` determines which type members are listed; see `typedSurface`. */
export async function currentSurface(released?: Surface): Promise<Surface> {
  return new Map([
    ...typedSurface(released),
    ['command klamm', commandSurface(await newProgram([]))],
    ['exit codes', leaves(Object.entries(exitCodes).map(([name, code]) => `${code} ${name}`))],
    ['broker file', schemaSurface(brokerFileSchema())],
    ['broker configs', leaves(staticConfigNames())],
    ['topic configs', leaves(topicConfigNames())],
    ['group configs', leaves(Object.keys(groupConfigs))],
    ['console routes', consoleRoutes()],
    [
      'MSK operations',
      leaves(Object.entries(mskRoutes).map(([name, [route]]) => `${name} ${route}`)),
    ],
    ['control API', controlSurface()],
    ['schema registry routes', registryRoutes()],
    ['Auto Scaling operations', leaves(Object.keys(autoScalingHandlers))],
    ...(await servedSurface(released?.get('metrics'))),
  ])
}

function commandSurface(command: Command): Surface {
  const surface = leaves(command.registeredArguments.map((_, i) => `argument ${i + 1}`))
  for (const { short, long, envVar, argChoices = [], required } of command.options) {
    const details = [...argChoices.map(choice => `'${choice}'`), required ? 'value' : 'no value']
    if (envVar !== undefined) details.push(`$${envVar}`)
    for (const flag of [short, long]) if (flag !== undefined) surface.set(flag, leaves(details))
  }
  for (const below of command.commands) {
    for (const name of [below.name(), ...below.aliases()]) surface.set(name, commandSurface(below))
  }
  return surface
}

function consoleRoutes(): Surface {
  // No request is served, so the routes need no settings and no sessions.
  const none = {} as never
  const all = [apiRoutes(none, createLogger({ level: 'silent' })), sessionRoutes(none, none)]
  const routes = all.flatMap(each => each.routes).filter(({ method }) => method !== 'ALL')
  return leaves(routes.map(({ method, path }) => `${method} /api/v1${path.replace(/:\w+/g, ':')}`))
}

function registryRoutes(): Surface {
  const path = (segments: readonly string[]): string => segments.join('/').replace(/:\w+/g, ':')
  return leaves(schemaRoutes.map(({ method, pattern }) => `${method} /${path(pattern)}`))
}

/** The operations of the test cluster's HTTP API, with the fields of their requests. */
function controlSurface(): Surface {
  const file = new URL('../../docs/reference/control-api.json', import.meta.url)
  const { paths, components } = JSON.parse(readFileSync(file, 'utf8'))
  const fieldsIn = (part: unknown): string[] => {
    if (typeof part !== 'object' || part === null) return []
    const { $ref, properties = {} } = part as Schema & { readonly $ref?: string }
    if ($ref !== undefined) return fieldsIn(components.schemas[`${$ref.split('/').at(-1)}`])
    return [...Object.keys(properties), ...Object.values(part).flatMap(fieldsIn)]
  }
  const operations = Object.entries<object>(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { requestBody }]) => {
      return [`${method.toUpperCase()} ${path}`, leaves(fieldsIn(requestBody))] as const
    }),
  )
  return new Map(operations)
}

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly enum?: readonly string[]
}

function schemaSurface(schema: object): Surface {
  const { properties = {}, items, enum: choices = [] } = schema as Schema
  if (items !== undefined) return schemaSurface(items)
  const keys = Object.entries(properties).map(([key, each]) => [key, schemaSurface(each)] as const)
  return new Map([...leaves(choices.map(choice => `'${choice}'`)), ...keys])
}

/** The routes, metrics and Kafka APIs of a running cluster that uses every feature. */
async function servedSurface(releasedMetrics: Surface = new Map()): Promise<Surface> {
  const store = temporaryDirectory()
  const backup = pathToFileURL(store).href
  const spec = { mode: 'inline', metricsPort: 0, logLevel: 'error', backup } as const
  await using cluster = await startCluster(spec)
  await cluster.ready()
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic: 't' }] })
  await using producer = cluster.client().producer()
  await producer.send({ topic: 't', messages: [{ value: 'a' }] })
  await admin.setOffsets({ groupId: 'g', topic: 't', partitions: [{ partition: 0, offset: 0 }] })
  await using transactional = cluster.client().producer({ transactionalId: 'x' })
  await transactional.transaction(each => each.send({ topic: 't', messages: [{ value: 'b' }] }))
  await using queue = await cluster.client().queue('q')
  queue.worker(() => 'done')
  await (await queue.add('job', {}, { delay: 1 })).waitUntilFinished()
  const routes: string[] = []
  for (const path of paths) {
    const response = await fetch(`${cluster.metricsUrl}${path}`)
    await response.arrayBuffer()
    if (response.status !== 404) routes.push(`GET ${path}`)
  }
  using client = new RawClient(cluster.bootstrapServers[0]!)
  const { apiKeys } = await client.ask(ApiVersions, 0, {})
  const apis = apiKeys.map(({ apiKey, minVersion, maxVersion }) => {
    const versions = Array.from({ length: maxVersion - minVersion + 1 }, (_, i) => minVersion + i)
    return [`key ${apiKey}`, leaves(versions.map(version => `v${version}`))] as const
  })
  // A healthy cluster has no sample of its reasons, and so none of their labels.
  const unhealthy = healthText([]).replaceAll(/^#.*/gm, '')
  // Some series appear only after their first sample, such as those of the event loop.
  let metrics = metricsSurface((await cluster.metrics()) + unhealthy)
  for (let i = 0; i < 100 && missingFrom(metrics, releasedMetrics).length > 0; i++) {
    await sleep(200)
    metrics = metricsSurface((await cluster.metrics()) + unhealthy)
  }
  return new Map([
    ['routes', leaves(routes)],
    ['metrics', metrics],
    ['Kafka APIs', new Map(apis)],
  ])
}

/** The metrics' names, types and labels. Node's own metrics differ by platform and are omitted. */
function metricsSurface(text: string): Surface {
  const surface: Surface = new Map()
  for (const [, name, type] of text.matchAll(/^# TYPE ((?:kafka|klamm)_\S+) (\w+)$/gm)) {
    surface.set(name!, leaves([type!]))
  }
  for (const [, name, labels] of text.matchAll(/^(\w+?)(?:_bucket)?\{(.*)\} /gm)) {
    for (const [, label] of labels!.matchAll(/(\w+)="/g)) {
      surface.get(name!)?.set(`label ${label}`, new Map())
    }
  }
  return surface
}
