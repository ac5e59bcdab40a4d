// `defineQueue`: a queue's name, settings and schemas as a value that opens a `Queue` on first use.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import { invalid } from '../errors.ts'
import type { Kafka } from '../kafka.ts'
import { mustBe, refusal } from '../option-checks.ts'
import { inMs } from '../queue/common/durations.ts'
import { checkQueueName } from '../queue/common/topics.ts'
import { registerSerde } from '../queue/definitions/defined-serdes.ts'
import { jobLink, linkOf } from '../queue/definitions/definitions.ts'
import { checkNames, checkQueueOptions, schemaWaitMsOf } from '../queue/options/options.ts'
import { checkReplayOptions, replayOptionNames } from '../queue/options/replay-options.ts'
import { noLimit, type SendLimit, sendTimeoutOf } from '../queue/options/send-timeout.ts'
import { settingNames } from '../queue/options/settings.ts'
import { retentionWarnings, shortRetentions } from '../queue/options/unit-warnings.ts'
import type { Queue } from '../queue/queue.ts'
import type { QueueOptions } from '../queue/types/types.ts'
import { perProcess } from '../simulation-link.ts'
import { deployLink, pendingInDryRun, type QueueCode, unlessDryRun } from './deploy-link.ts'
import { forwarded } from './forwarded.ts'
import { JobKind } from './job-kind.ts'
import { checkOnFailure } from './on-failure.ts'
import { bindTo, type Client, clientFrom, Opener } from './opening.ts'
import { buildOf, definedSchedulers } from './schedulers.ts'
import { dataOption, serdeOver } from './serdes.ts'
import type {
  AnyDefinition,
  AnyOptions,
  DefineQueueOptions,
  JobSchemas,
  QueueDefinition,
} from './types.ts'
import { Values } from './values.ts'
import { workersOf } from './workers.ts'
import { definedJob, writesOf } from './writes.ts'

type Schema = StandardSchemaV1 | undefined

const optionNames = [
  'defaults',
  'jobs',
  'onFailure',
  'schedulers',
  'state',
  'output',
  'serializer',
  'client',
  'version',
  'schemaWait',
  'sendTimeout',
  'outboxTable',
  'create',
  ...replayOptionNames,
]

/** Defines a queue and its jobs, without any I/O. In this package it needs the option `client`. */
export function defineQueue<
  Jobs extends Readonly<Record<string, JobSchemas>>,
  State extends StandardSchemaV1 | undefined = undefined,
  Output extends StandardSchemaV1 | undefined = undefined,
>(
  name: string,
  options: DefineQueueOptions<Jobs, State, Output>,
): QueueDefinition<Jobs, State, Output> {
  return definitionOf(name, options, async () => {
    throw invalid(`queue ${name} has no client; set the option client, or import from klamm/queue`)
  })
}

/** `Kafka.addFlow` on the client of the first job whose `queue` is the job of a definition. */
export const addFlow: Kafka['addFlow'] = async (jobs, options) => {
  const { client, timed } = firstKindOf(jobs)
  return await timed(async limit => limit.sending(await client(limit)).addFlow(jobs, options))
}

function firstKindOf(jobs: unknown): JobKind {
  const kind = Array.isArray(jobs) && jobs.map(job => linkOf(job?.queue)).find(Boolean)
  if (kind) return kind as JobKind
  throw invalid('addFlow needs an array of jobs such as { ref, queue: mail.jobs.welcome }')
}

/** `defaultClient` is called for each operation, because a test cluster may have replaced it. */
export function definitionOf<
  Jobs extends Readonly<Record<string, JobSchemas>>,
  State extends Schema,
  Output extends Schema,
>(
  name: string,
  given: DefineQueueOptions<Jobs, State, Output>,
  defaultClient: () => Promise<Client>,
  isShared?: boolean,
): QueueDefinition<Jobs, State, Output>
export function definitionOf(
  name: string,
  given: AnyOptions,
  defaultClient: () => Promise<Client>,
  isShared = typeof given?.client !== 'object',
): AnyDefinition & { readonly [jobLink]: never; readonly [deployLink]: QueueCode } {
  checkQueueName(name)
  checkNames('defineQueue', given, [...optionNames, ...settingNames])
  const { jobs, schedulers: _, state, output, serializer, client: own, ...rest } = given
  const {
    defaults: _defaults,
    replay: _replay,
    removedSteps,
    errors,
    schemaWait,
    sendTimeout,
    onFailure,
    ...settings
  } = rest
  const replay = { removedSteps, errors }
  checkReplayOptions(replay)
  const options = { ...inMs<QueueOptions>(settings), [retentionWarnings]: shortRetentions(given) }
  checkQueueOptions(options)
  checkJobs(jobs)
  checkOnFailure(onFailure)
  const client = unlessDryRun(own === undefined ? defaultClient : clientFrom(own))
  const target = {
    name,
    defined: { options, build: buildOf(options, given), hasState: state !== undefined },
  }
  if (serializer !== undefined)
    registerSerde(target, serializer, serdeOver(serializer), own !== undefined)
  bindTo(own, target)
  // While one queue is open, the client keeps those of a flow open too.
  const opened = (limit?: SendLimit): Promise<Client> => open(limit).then(client)
  const timed = sendTimeoutOf(`queue ${name}`, sendTimeout)
  const kinds = new Map(
    Object.entries(jobs).map(([job, each]) => [
      job,
      new JobKind(job, each, target, opened, replay, timed),
    ]),
  )
  const values = { state: valuesOf('state', state), output: valuesOf('output', output) }
  const schedulers = definedSchedulers(name, given, kinds)
  const schemaWaitMs = schemaWaitMsOf(schemaWait)
  const data: QueueCode['data'] = Reflect.get(given, dataOption)
  const code = { data, target, kinds, values, replay, schemaWaitMs, schedulers }
  const ofValues = { state: values.state?.schema, output: values.output?.schema }
  const schemas = { ...ofValues, schedulers, data }
  const opener = perProcess(() => new Opener(target, schemas), isShared)
  const open = async (limit = noLimit): Promise<Queue> =>
    await opener().open(limit.start(await client()))
  return {
    name,
    jobs: Object.fromEntries([...kinds].map(([job, kind]) => [job, definedJob(kind, open)])),
    ...forward(forwarded, open),
    ...pendingInDryRun(writesOf(name, kinds, open, timed)),
    deadLetters: forward(['list', 'redrive', 'remove'], async () => (await open()).deadLetters),
    async *output(...args) {
      yield* (await open()).output(...args)
    },
    ...workersOf(code, client, opener, onFailure),
    [deployLink]: { ...code, hasOnFailure: onFailure !== undefined },
    open: () => open(),
    close: options => refusal('close', options) ?? opener().close(options),
    using: other => definitionOf(name, { ...given, client: other }, defaultClient),
    get [jobLink](): never {
      throw notAJob(name, kinds)
    },
  }
}

function valuesOf(subject: string, schema: Schema): Values | undefined {
  return schema && new Values(subject, schema, { canAwait: false })
}

function notAJob(queue: string, kinds: ReadonlyMap<string, JobKind>): Error {
  const example = `jobs.${[...kinds.keys()][0]}`
  return invalid(`pass a job of queue ${queue}, such as its ${example}, and not its definition`)
}

function checkJobs(jobs: unknown): void {
  if (typeof jobs !== 'object' || Array.isArray(jobs) || Object.keys(jobs ?? {}).length === 0) {
    throw mustBe('jobs', 'an object such as { welcome: { data: schema } }', jobs)
  }
}

/** These asynchronous methods of an object that has to be awaited first. */
function forward<
  Name extends string,
  Target extends Record<Name, (...args: never[]) => Promise<unknown>>,
>(methods: readonly Name[], find: () => Promise<Target>): Pick<Target, Name> {
  const call = async (method: Name, ...args: unknown[]): Promise<unknown> => {
    const target = await find()
    return await Reflect.apply(target[method], target, args)
  }
  const forwards: object = Object.fromEntries(
    methods.map(name => [name, call.bind(undefined, name)]),
  )
  return forwards as Pick<Target, Name>
}
