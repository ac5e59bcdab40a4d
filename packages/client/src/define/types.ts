// The public types of `defineQueue`.

import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { Kafka } from '../kafka.ts'
import type { DeadLetters } from '../queue/backend/dead-letters.ts'
import type { Queue } from '../queue/queue.ts'
import type { Duration, WithDurations } from '../queue/types/duration-types.ts'
import type {
  FurtherSteps,
  RunEndHook,
  StepContext,
  StepOptions,
  Steps,
} from '../queue/types/flow-types.ts'
import type { AsStored, DataOf, Provided, ResultOf } from '../queue/types/inferred-types.ts'
import type { JobDetails } from '../queue/types/lookup-types.ts'
import type { PatchStep } from '../queue/types/patch-types.ts'
import type { ReplayOptions } from '../queue/types/replay-types.ts'
import type {
  AddedJob,
  AddOptions,
  BatchJob,
  BatchWorkerOptions,
  Job,
  JobHandler,
  JobOptions,
  JobTemplate,
  QueueOptions,
  RepeatOptions,
  SettingOptions,
  WaitOptions,
  WorkerOptions,
} from '../queue/types/types.ts'
import type { Worker } from '../queue/working/worker.ts'
import type { Serde } from '../serde/serde.ts'
import type { forwarded } from './forwarded.ts'

/** The result of `typed`. */
export interface TypeSchema<T> extends StandardSchemaV1<T> {}

/** The schemas and default options of one job. A schema is a Standard Schema, or `typed<T>()`. */
export interface JobSchemas {
  /** Default: the job has no data. */
  readonly data?: StandardSchemaV1 | undefined
  /** Default: any result, of type `unknown`. */
  readonly result?: StandardSchemaV1 | undefined
  /** The values of the signals that the job can wait for, by name. */
  readonly signals?: Readonly<Record<string, StandardSchemaV1>> | undefined
  /** Defaults for each way of adding the job. `dedupFor` applies if it has a `jobId`. */
  readonly options?: WithDurations<Omit<JobOptions, 'runAt'>> | undefined
  /**
   * With true, a retry or replay fails for good if the schema no longer accepts the data, as for an
   * address that has unsubscribed. Default: a job that has started continues.
   */
  readonly revalidate?: boolean | undefined
  /** Adds to the `removedSteps` of the queue, for this job only. */
  readonly removedSteps?: ReplayOptions['removedSteps']
}

/** A client, or a function that is called once, when the client is first needed. */
export type QueueClient = Pick<Kafka, 'queue' | 'addFlow'> | (() => Kafka | PromiseLike<Kafka>)

/** Options of `defineQueue`. */
export interface DefineQueueOptions<
  Jobs,
  State = undefined,
  Output = undefined,
  _Replay = unknown,
  _Release = unknown,
> extends WithDurations<SettingOptions>,
    Omit<ReplayOptions, 'replay'>,
    Pick<QueueOptions, 'version' | 'outboxTable' | 'create'> {
  /** The queue's jobs, by name. */
  readonly jobs: Jobs
  /**
   * Called in a worker, at least once, for each job that becomes a dead letter, whatever the cause.
   * If it throws, it is retried for about 2.5 hours.
   */
  readonly onFailure?: FailureHandler<NoInfer<FailedJobIn<Jobs>>> | undefined
  /** @internal Has no effect. */
  readonly defaults?: string | undefined
  /**
   * How long a job that a worker's schema rejects waits for a worker that accepts it. With false,
   * it is a dead letter immediately. Default: 1 hour.
   */
  readonly schemaWait?: Duration | false | undefined
  /**
   * How long `add`, `addBulk`, `addFlow` and `signal` wait for the cluster, except with `db` or
   * `transaction`. They then reject with ERR_DELIVERY_TIMEOUT; see its `mayBeStored`. With false,
   * the client retries for 2 minutes or more. Default: 15 s.
   */
  readonly sendTimeout?: Duration | false | undefined
  /** @internal Has no effect. */
  readonly replay?: string | undefined
  /** The queue's schedulers, by id. One that is deleted here is removed from the cluster. */
  readonly schedulers?:
    | Readonly<Record<string, DefinedScheduler<NoInfer<Jobs>> | undefined>>
    | undefined
  /** The schema of the state that each key has. It makes the queue `ordered`. */
  readonly state?: State
  /** The schema of the values of `job.write`. */
  readonly output?: Output
  /**
   * Turns a JSON value into bytes and back, for example with encryption. It gets data, results,
   * output, state, signals and the values of steps. Default: JSON.
   */
  readonly serializer?: Serde<unknown> | undefined
  /** Default: the test cluster or the broker of this process, which is started if necessary. */
  readonly client?: QueueClient | undefined
}

/** A job as it was when it died. After a test of `dataError`, its `name` narrows its `data`. */
export type FailedJob<Data = unknown, Name = string> = FailedJobFields &
  (
    | {
        readonly name: Name
        readonly data: Data
        readonly dataError?: undefined
        readonly rawData?: undefined
      }
    | {
        readonly name: string
        readonly data: undefined
        /** Why `data` is missing: it is invalid, cannot be decoded, or has no handler here. */
        readonly dataError: string
        /** The data without its schema. Undefined if it cannot be decoded. */
        readonly rawData: unknown
      }
  )

/** What every `FailedJob` has. */
export interface FailedJobFields
  extends Pick<Job, 'id' | 'key' | 'group' | 'headers' | 'timestamp'> {
  readonly queueName: string
  /** The number of its failed attempts. */
  readonly attemptsMade: number
  /** When it became a dead letter, in ms since the epoch. With `id`, it names one death. */
  readonly failedAt: number
}

/** The option `onFailure`. `signal` aborts as that of a job's handler does. */
export type FailureHandler<Failed = FailedJob> = (
  job: Failed,
  error: Error,
  context: { readonly signal: AbortSignal },
) => unknown

type FailedJobIn<Jobs> = { [Name in keyof Jobs]: FailedJob<DataOut<Jobs[Name]>, Name> }[keyof Jobs]

/** An entry of the option `schedulers`: its times, and the name, data and options of its job. */
export type DefinedScheduler<Jobs> = WithDurations<RepeatOptions> &
  {
    [Name in keyof Jobs & string]: {
      readonly job: Name
      readonly options?: WithDurations<JobTemplate['opts']>
    } & (undefined extends DataIn<Jobs[Name]>
      ? { readonly data?: DataIn<Jobs[Name]> }
      : { readonly data: DataIn<Jobs[Name]> })
  }[keyof Jobs & string]

export type In<S, Else> = S extends {
  readonly '~standard': { readonly types?: { readonly input: infer T } | undefined }
}
  ? T
  : Else
export type Out<S, Else> = S extends {
  readonly '~standard': { readonly types?: { readonly output: infer T } | undefined }
}
  ? T
  : Else
type Member<T, Name> = Name extends keyof T ? T[Name] : undefined
type DataIn<J> = In<Member<J, 'data'>, undefined>
type DataOut<J> = Out<Member<J, 'data'>, undefined>
type ResultOut<J> = Out<Member<J, 'result'>, unknown>
type SignalName<J> = J extends { readonly signals: infer All } ? keyof All & string : never
type Signal<J, Name> = Member<Member<J, 'signals'>, Name>
type SignalArguments<J> = J extends unknown
  ? {
      [Name in SignalName<J>]: [
        name: Name,
        ...Given<In<Signal<J, Name>, never>, { readonly repeat?: boolean | undefined }>,
      ]
    }[SignalName<J>]
  : never
/** A signal without a value arrives as `true`, because undefined stands for a timeout. */
type Received<T> = unknown extends T ? T : T extends void ? true : T

/** A value, which may be omitted if it may be undefined, and options. */
export type Given<Value, Options> = undefined extends Value
  ? [value?: Value, options?: Options]
  : [value: Value, options?: Options]

/** A value that fits each of the names, if the name is a union. */
export type DataOfEach<Jobs, Name extends keyof Jobs> = (
  Name extends unknown
    ? (data: DataIn<Jobs[Name]>) => void
    : never
) extends (data: infer Data) => void
  ? Data
  : never

type Fitting<Data, Wanted> = Data extends Wanted ? true : never

/** The names that are no part of a union, or that no member of `Data` fits. */
type Unmatched<Jobs, Name extends keyof Jobs, Data, All = Name> = Name extends unknown
  ? [All] extends [Name]
    ? Name
    : true extends Fitting<Data, DataIn<Jobs[Name]>>
      ? never
      : Name
  : never

/**
 * The data in `add(item.name, item.data)`, where `item` is a union. The compiler forgets which name
 * goes with which data, so each name must have its data, and each data its name.
 */
type GivenUnion<Jobs, Name extends keyof Jobs, Data, Options> = [Data] extends [
  DataOfEach<Jobs, Name>,
]
  ? never
  : [Unmatched<Jobs, Name, Data>, Data] extends [
        never,
        { [Each in Name]: DataIn<Jobs[Each]> }[Name],
      ]
    ? [value: Data, options?: Options]
    : never

/** It is one tuple unless the data is such a union, because a wrapper cannot spread two. */
type AddArguments<Jobs, Name extends keyof Jobs, Data, Options> = [Data] extends [never]
  ? Given<DataOfEach<Jobs, Name>, Options>
  : Given<DataOfEach<Jobs, Name>, Options> | GivenUnion<Jobs, Name, Data, Options>

type Named<Jobs, Options> = {
  [Name in keyof Jobs]: { readonly name: Name; readonly opts?: Options | undefined } & WithData<
    DataIn<Jobs[Name]>
  >
}[keyof Jobs]

export type WithData<Data> = undefined extends Data
  ? { readonly data?: Data }
  : { readonly data: Data }

/** One job of a definition, such as `mail.jobs.welcome`. */
export interface DefinedJob<Schemas = JobSchemas, State = unknown, Output = unknown> {
  /** The name of the job. */
  readonly name: string
  readonly queueName: string
  /** Never set. They give the job's types to handlers, flows and steps. */
  readonly '~data': DataIn<Schemas>
  readonly '~types'?: { readonly schemas: Schemas; readonly state: State; readonly output: Output }
  /** Adds this job. Rejects with ERR_SERIALIZATION, which names the field, for invalid data. */
  add(
    ...data: Given<DataIn<Schemas>, WithDurations<JobOptions> & AddOptions>
  ): Promise<AddedJob<ResultOut<Schemas>>>
  /** As `Queue.waitUntilFinished`. */
  waitUntilFinished(id: string, options?: WithDurations<WaitOptions>): Promise<ResultOut<Schemas>>
  /** As `Queue.signal`. */
  signal(id: string, ...signal: SignalArguments<Schemas>): Promise<boolean>
  /** As `Queue.getJob`, but undefined if the job has another name. */
  getJob(id: string): Promise<JobDetails<DataOut<Schemas>, ResultOut<Schemas>> | undefined>
}

/** Any `DefinedJob`, as the constraint of a type parameter. */
export interface AnyDefinedJob {
  readonly name: string
  readonly queueName: string
  readonly '~types'?: {
    readonly schemas: unknown
    readonly state: unknown
    readonly output: unknown
  }
}

type TypesOf<J extends AnyDefinedJob> = NonNullable<J['~types']>
type PlainQueue = string | { readonly name: string; readonly topic: string }

/** The data that a `DefinedJob` accepts. */
export type InputOf<J extends AnyDefinedJob> = DataIn<TypesOf<J>['schemas']>

/** The values that the signals of a `DefinedJob` accept, by name. */
export type SignalsOf<J extends AnyDefinedJob> = {
  [Name in SignalName<TypesOf<J>['schemas']>]: In<Signal<TypesOf<J>['schemas'], Name>, never>
}

type DefinedAnyEventStep<Schemas> = {
  /** Takes the next signal that has one of these names. Resolves with undefined after `timeout`. */
  waitForAnyEvent<Name extends SignalName<Schemas>>(
    name: string,
    events: readonly Name[],
    options?: { readonly timeout?: Duration | undefined },
  ): Promise<
    | {
        [N in Name]: { readonly event: N; readonly value: Received<Out<Signal<Schemas, N>, never>> }
      }[Name]
    | undefined
  >
}

/** `Steps` with the signals of one job. */
export interface DefinedSteps<Schemas = unknown>
  extends FurtherSteps,
    Provided<DefinedAnyEventStep<Schemas>>,
    Provided<PatchStep>,
    Provided<RunEndHook>,
    Pick<Steps, 'run' | 'sleep'> {
  /** Waits for the signal with this name. */
  waitForEvent<Name extends SignalName<Schemas>>(
    name: Name,
  ): Promise<Received<Out<Signal<Schemas, Name>, never>>>
  /** Takes the next signal with the name `event`. Resolves with undefined after `timeout`. */
  waitForEvent<Name extends SignalName<Schemas>>(
    name: string,
    options: { readonly event: Name; readonly timeout?: Duration | undefined },
  ): Promise<Received<Out<Signal<Schemas, Name>, never>> | undefined>
  /** Resolves with undefined after `timeout`. */
  waitForEvent<Name extends SignalName<Schemas>>(
    name: Name,
    options: { readonly timeout?: Duration | undefined },
  ): Promise<Received<Out<Signal<Schemas, Name>, never>> | undefined>
  /** Adds a job to a queue that has no definition, and resolves with its result. */
  invoke<Q extends PlainQueue>(
    name: string,
    queue: Q,
    data?: DataOf<Q>,
    options?: WithDurations<JobOptions> & { readonly name?: string | undefined },
  ): Promise<ResultOf<Q>>
  /** Adds a job, and resolves with its result. */
  invoke<J extends AnyDefinedJob>(
    name: string,
    job: J,
    ...data: Given<InputOf<J>, WithDurations<JobOptions>>
  ): Promise<ResultOut<TypesOf<J>['schemas']>>
}

/** @internal The same as `Jobs`. */
export type JobsIn<Jobs, _Replay = unknown, _Release = unknown> = Jobs

/** @internal The type of the option `defaults`, which has no effect. */
export type Defaults = string

/** As `NameIfChanged`. */
type IfChanged<T> = unknown extends T ? string : [AsStored<T>] extends [T] ? never : string

/** What `step` has before `DefinedSteps` in a definition. */
export interface ExactSteps {
  /** An instance of a class becomes the result of its `toJSON`, or else its own fields. */
  run<T>(
    name: unknown extends T ? never : IfChanged<T>,
    work: (context: StepContext) => T | PromiseLike<T>,
    options?: WithDurations<StepOptions<NoInfer<AsStored<T>>>>,
  ): Promise<AsStored<T>>
  /** The same for a function that takes its context, whose type the compiler infers later. */
  run<T>(
    name: IfChanged<T>,
    work: (context: StepContext) => T | PromiseLike<T>,
    options?: WithDurations<StepOptions<NoInfer<T>>>,
  ): Promise<AsStored<T>>
  /** As `Steps.run`, but the value keeps the types Date, Set, Map, BigInt, URL and Uint8Array. */
  run<T>(name: string, work: (context: StepContext) => T | PromiseLike<T>): Promise<T>
  /** Gives the step an undo, or attempts or a timeout of its own. */
  run<T>(
    name: string,
    work: (context: StepContext) => T | PromiseLike<T>,
    options: WithDurations<StepOptions<NoInfer<T>>>,
  ): Promise<T>
}

type WithExactSteps = { readonly step: ExactSteps }

/** `JobContext` with the types of a definition. */
// biome-ignore lint/suspicious/noExplicitAny: with `unknown`, the context of a job would not be one
export interface DefinedContext<Schemas = any, State = unknown> extends Provided<RunEndHook> {
  readonly signal: AbortSignal
  readonly step: DefinedSteps<Schemas>
  readonly state: {
    readonly value: Out<State, unknown> | undefined
    set(value: In<State, never>, options?: { readonly ttl?: Duration | undefined }): void
    delete(): void
  }
  readonly enqueue: {
    <Q extends PlainQueue>(
      queue: Q,
      name: string,
      data: DataOf<Q>,
      options?: WithDurations<JobOptions>,
    ): void
    <J extends AnyDefinedJob>(job: J, ...data: Given<InputOf<J>, WithDurations<JobOptions>>): void
  }
}

/** What the job of a worker always has. In `Job` they are optional, for test doubles. */
export type Running = { readonly queueName: string; readonly isLastAttempt: boolean }

type Handler<Schemas, State, Output, Added, More = unknown> = (
  job: Job<DataOut<Schemas>, In<Output, unknown>> & More,
  context: WithExactSteps & DefinedContext<Schemas, State> & Added,
) => In<Member<Schemas, 'result'>, unknown> | PromiseLike<In<Member<Schemas, 'result'>, unknown>>

/** A function's body reads `Side` as its constraint, and a call as its default. */
type RunningIn = { readonly body: Running; readonly [call: string]: unknown }

// biome-ignore lint/suspicious/noExplicitAny: no other default may lie outside its constraint
type CallableHandler<Schemas, State, Output, Added> = <Side extends 'body' = any>(
  job: Job<DataOut<Schemas>, In<Output, unknown>> & RunningIn[Side],
  context: WithExactSteps & DefinedContext<Schemas, State> & Added,
) => ResultIn<Schemas> | PromiseLike<ResultIn<Schemas>>

/** The handler of a job, as in `HandlerOf<typeof mail.jobs.welcome>`. Middleware gives `Added`. */
export type HandlerOf<J extends AnyDefinedJob, Added = unknown> = Handler<
  TypesOf<J>['schemas'],
  TypesOf<J>['state'],
  TypesOf<J>['output'],
  Added
>

type ResultIn<J> = In<Member<J, 'result'>, unknown>

type JobOfAny<Jobs, Output> = {
  [Name in keyof Jobs]: Job<DataOut<Jobs[Name]>, In<Output, unknown>> &
    Running & { readonly name: Name }
}[keyof Jobs]

/** Any job of a definition, as in `JobOf<typeof mail>`. A test of its `name` narrows its `data`. */
export type JobOf<Definition extends { readonly jobs: Readonly<Record<string, AnyDefinedJob>> }> =
  JobOfAny<
    { [Name in keyof Definition['jobs']]: TypesOf<Definition['jobs'][Name]>['schemas'] },
    TypesOf<Definition['jobs'][keyof Definition['jobs']]>['output']
  >

type ResultOfAny<Jobs> = { [Name in keyof Jobs]: ResultIn<Jobs[Name]> }[keyof Jobs]

type SignalOfAny<J, Name> = J extends unknown
  ? Name extends SignalName<J>
    ? Signal<J, Name>
    : never
  : never

type HandlerOfAll<Jobs, State, Output, Added> = (
  job: JobOfAny<Jobs, Output>,
  context: WithExactSteps &
    DefinedContext<
      { signals: { [Name in SignalName<Jobs[keyof Jobs]>]: SignalOfAny<Jobs[keyof Jobs], Name> } },
      State
    > &
    Added,
) => ResultOfAny<Jobs> | PromiseLike<ResultOfAny<Jobs>>

type Handlers<Jobs, State, Output, Added> = {
  readonly [Name in keyof Jobs]: Handler<Jobs[Name], State, Output, Added, Running>
}

type CallableHandlers<Jobs, State, Output, Use> = {
  readonly [Name in keyof Jobs]: CallableHandler<Jobs[Name], State, Output, NoInfer<AddedBy<Use>>>
}

type HandlersOrModule<Jobs, State, Output, Added> =
  HandlerOfAll<Jobs, State, Output, Added> | Handlers<Jobs, State, Output, Added> | URL | string

/** Otherwise a function would pass for the handlers of jobs named `call` or `apply`. */
type NoFunction = { readonly [Symbol.hasInstance]?: never }

/** A job's `context` has what the middleware has added for it. */
type BatchHandlerOf<Jobs, Names extends keyof Jobs, Added> = (
  jobs: readonly {
    [Name in Names]: BatchJob<DataOut<Jobs[Name]>, ResultIn<Jobs[Name]>> &
      Running & {
        readonly name: Name
        readonly context: Added
      }
  }[Names][],
  context: { readonly signal: AbortSignal },
) => unknown

/** How a run of a handler has ended. A `suspended` job runs again later, from the top. */
export interface RunOutcome<Added = unknown> {
  readonly status: 'completed' | 'suspended' | 'undoing'
  readonly result: unknown
  /** Never set. It gives the type of the added context to the handlers. */
  readonly '~added'?: Added
}

/**
 * Runs around each run of a handler. `next` adds its argument to the context, and rejects if the
 * attempt fails. `Needed` is what earlier middleware has added.
 */
export type JobMiddleware<Added = unknown, Needed = unknown> = (
  job: Job,
  context: DefinedContext & Needed,
  next: <More = unknown>(added?: More & object) => Promise<RunOutcome<More>>,
) => PromiseLike<RunOutcome<Added>>

/** A `JobMiddleware` as a worker calls it. */
export type WorkerMiddleware<Added = unknown, Needed = unknown> = (
  job: Job & Running,
  context: DefinedContext & Needed,
  next: Parameters<JobMiddleware>[2],
) => PromiseLike<RunOutcome<Added>>

// biome-ignore lint/suspicious/noExplicitAny: as in `CallableHandler`
export type CallableMiddleware<Added = unknown, Needed = unknown> = <Side extends 'body' = any>(
  job: Job & RunningIn[Side],
  context: DefinedContext & Needed,
  next: Parameters<JobMiddleware>[2],
) => PromiseLike<RunOutcome<Added>>

/** What a list of middleware adds to the context. */
export type AddedBy<Use> = Use extends readonly [
  WorkerMiddleware<infer Added, never>,
  ...infer Rest,
]
  ? Added & AddedBy<Rest>
  : unknown

/** The list, if each middleware comes after those that it needs. */
type InOrder<Use, Before, Other = WorkerMiddleware<unknown, Before>> = Use extends readonly [
  infer First,
  ...infer Rest,
]
  ? readonly [WorkerMiddleware<unknown, Before>, ...InOrder<Rest, Before & AddedBy<[First]>>]
  : readonly Other[]

/** For the classes that the definition cannot import. */
type MoreErrors = Pick<ReplayOptions, 'errors'>

export type Using<Use, Other = WorkerMiddleware> = {
  readonly use?: (Use & InOrder<Use, unknown, Other>) | undefined
}

type ForwardedMethod = (typeof forwarded)[number] | 'update'

type Opened<Jobs, State, Output> = Queue<
  { [Name in keyof Jobs]: DataIn<Jobs[Name]> }[keyof Jobs],
  unknown,
  { [Name in keyof Jobs]: DataIn<Jobs[Name]> }[keyof Jobs],
  unknown,
  Out<Output, unknown>,
  In<State, unknown>,
  Out<State, unknown>
>

// Of four overloads, the compiler reports only the one that it tries last: that of this earlier
// declaration. It takes every form, so its message is about the mistake.
export interface QueueDefinition<Jobs, State = undefined, Output = undefined> {
  /** Starts a worker, in any of the following forms. */
  worker<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handlers: HandlersOrModule<Jobs, State, Output, NoInfer<AddedBy<Use>>>,
    options?: WithDurations<WorkerOptions> & Using<Use> & MoreErrors,
  ): Promise<Worker>
}

/** The result of `defineQueue`. It opens its queue when it is first used. */
export interface QueueDefinition<Jobs, State = undefined, Output = undefined>
  extends Pick<Opened<Jobs, State, Output>, ForwardedMethod | 'output' | 'close'> {
  readonly name: string
  readonly jobs: { readonly [Name in keyof Jobs]: DefinedJob<Jobs[Name], State, Output> }
  readonly deadLetters: Pick<DeadLetters, 'list' | 'redrive' | 'remove'>
  /** Adds a job. Rejects with ERR_SERIALIZATION, which names the field, for invalid data. */
  add<Name extends keyof Jobs & string, Data = never>(
    name: Name,
    ...data: [...AddArguments<Jobs, Name, Data, WithDurations<JobOptions> & AddOptions>]
  ): Promise<AddedJob<ResultOut<Jobs[Name]>>>
  /** As `Queue.addBulk`. */
  addBulk<Name extends keyof Jobs>(
    jobs: readonly (Named<Jobs, WithDurations<JobOptions>> & { readonly name: Name })[],
    options?: AddOptions,
  ): Promise<AddedJob<{ [Each in Name]: ResultOut<Jobs[Each]> }[Name]>[]>
  /** As `Queue.upsertJobScheduler`. */
  upsertJobScheduler(
    id: string,
    repeat: WithDurations<RepeatOptions>,
    template: Named<Jobs, WithDurations<JobTemplate['opts']>>,
  ): Promise<void>
  /** As `Queue.signal`. */
  signal(id: string, ...signal: SignalArguments<Jobs[keyof Jobs]>): Promise<boolean>
  /**
   * Starts a worker with a handler for each job. It replaces this client's earlier worker of this
   * queue with the same `name`, as a hot reload needs.
   */
  worker<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handlers: Handlers<Jobs, State, Output, NoInfer<AddedBy<Use>>> & NoFunction,
    options?: WithDurations<WorkerOptions> & Using<Use> & MoreErrors,
  ): Promise<Worker>
  /**
   * Starts a worker with a handler for each job, or one for all. Given the URL or absolute path of
   * a module, it runs the module's `threadHandler` in worker threads.
   */
  worker<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handler: HandlersOrModule<Jobs, State, Output, NoInfer<AddedBy<Use>>>,
    options?: WithDurations<WorkerOptions> & Using<Use> & MoreErrors,
  ): Promise<Worker>
  /** The first form as `Parameters` reads it: a test can call its handlers with any `Job`. */
  worker<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handlers: CallableHandlers<Jobs, State, Output, Use>,
    options?: WithDurations<WorkerOptions> & Using<Use, CallableMiddleware> & MoreErrors,
  ): Promise<Worker>
  /** Returns the default export for the module of a worker with threads. */
  threadHandler<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handlers:
      | Handlers<Jobs, State, Output, NoInfer<AddedBy<Use>>>
      | HandlerOfAll<Jobs, State, Output, NoInfer<AddedBy<Use>>>,
    options?: Using<Use> & MoreErrors,
  ): JobHandler
  /**
   * As `Queue.batchWorker`, with one handler for each job or for all. Schemas and middleware apply
   * to each job of a batch.
   */
  batchWorker<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    handlers:
      | { readonly [Name in keyof Jobs]: BatchHandlerOf<Jobs, Name, NoInfer<AddedBy<Use>>> }
      | BatchHandlerOf<Jobs, keyof Jobs, NoInfer<AddedBy<Use>>>,
    options: WithDurations<BatchWorkerOptions> & Using<Use>,
  ): Promise<Worker>
  /** The `Queue` that the definition uses. It applies neither schemas nor `sendTimeout`. */
  open(): Promise<Opened<Jobs, State, Output>>
  /** Returns the same definition on another client. */
  using(client: QueueClient): QueueDefinition<Jobs, State, Output>
}

type AnySchema = TypeSchema<unknown>
type AnyJobs = Record<string, { data: AnySchema; signals: Record<string, AnySchema> }>

/**
 * The type that the implementation is checked against: every name is allowed, and every value is
 * `unknown`. At run time, the schemas narrow both.
 */
export type AnyDefinition = QueueDefinition<AnyJobs, AnySchema, AnySchema>
export type AnyOptions = DefineQueueOptions<AnyJobs, AnySchema, AnySchema>
