// The public types of `defineTopic`.

import type { CloseOptions } from '../../producer/producer.ts'
import type { DeadLetters } from '../../queue/backend/dead-letters.ts'
import type { Queue } from '../../queue/queue.ts'
import type { SubscriptionInfo } from '../../queue/setup/subscriptions.ts'
import type { Duration, WithDurations } from '../../queue/types/duration-types.ts'
import type { Provided } from '../../queue/types/inferred-types.ts'
import type { ReplayOptions } from '../../queue/types/replay-types.ts'
import type {
  AddOptions,
  DeadLetter,
  Job,
  JobHandler,
  JobOptions,
  ListOptions,
  SettingOptions,
  WorkerOptions,
} from '../../queue/types/types.ts'
import type { Worker } from '../../queue/working/worker.ts'
import type { Serde } from '../../serde/serde.ts'
import type {
  AddedBy,
  DataOfEach,
  DefinedContext,
  ExactSteps,
  FailedJob,
  FailureHandler,
  Given,
  In,
  Out,
  QueueClient,
  Running,
  TypeSchema,
  Using,
  WithData,
  WorkerMiddleware,
} from '../types.ts'

/** Options of `defineTopic`. */
export interface DefineTopicOptions<Events> {
  /** The schema of each event, by name: a Standard Schema, or `typed<T>()`. */
  readonly events: Events
  /** @internal Has no effect. */
  readonly defaults?: string | undefined
  /**
   * How long `publish` and `publishBulk` wait for the cluster, except with `db` or
   * `transaction`. They then reject with ERR_DELIVERY_TIMEOUT; see its `mayBeStored`. With false,
   * the client retries for 2 minutes or more. Default: 15 s.
   */
  readonly sendTimeout?: Duration | false | undefined
  /** Its events wait for a subscriber whose definition has this version or a higher one. */
  readonly version?: number | undefined
  /** The event of a record without the header `klamm.event`. Default: it is a dead letter. */
  readonly defaultEvent?: (keyof NoInfer<Events> & string) | undefined
  /** The format of the records' values, such as a schema registry's serde. Default: JSON. */
  readonly serializer?: Serde<never, unknown> | undefined
  /**
   * How long events are kept, whether or not they were read. A definition never shortens it.
   * Default: the cluster's; if that is not set, 7 days and until all subscriptions have read them.
   */
  readonly retention?: Duration | 'forever' | undefined
  /** Applies when the topic is created. Default: the cluster's `num.partitions`. */
  readonly partitions?: number | undefined
  /** Applies when the topic is created. Default: the cluster's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined
  /** With false, the topic must exist, and no setting may be given. Default: true. */
  readonly create?: boolean | undefined
  /** The table for events that are published with `db`. Default: `klamm_outbox`. */
  readonly outboxTable?: string | undefined
  /** Default: the test cluster or the broker of this process, which is started if necessary. */
  readonly client?: QueueClient | undefined
}

/** Options of one event. */
export interface EventOptions {
  /** Each subscription handles the events of a key one at a time, in order. Default: no order. */
  readonly key?: string | undefined
  /** The record's further headers. A name must not start with `klamm.`. */
  readonly headers?: JobOptions['headers']
}

/** Where an event is stored. Both are undefined with `db`, because a relay stores it later. */
export interface PublishedEvent {
  readonly partition: number | undefined
  readonly offset: number | undefined
}

/** An event as its handler receives it: a job with its record's key, headers and timestamp. */
export interface TopicEvent<Data = unknown, Name = string>
  extends Omit<Job<Data>, 'name' | 'headers' | keyof Running>,
    Running {
  readonly name: Name
  readonly headers: Readonly<Record<string, string>>
  readonly topic: string
  /** Like `offset`, it is -1 for a job that was added to the subscription's queue directly. */
  readonly partition: number
  readonly offset: number
  /** The idempotency key: unique, and the same in each delivery. Klamm always sets it. */
  readonly eventId?: string
  /** True if it was passed over at first, so that later events with its key may have run. */
  readonly isLate?: boolean
}

type EventIn<Events, Name extends keyof Events> = {
  [Each in Name]: TopicEvent<Out<Events[Each], never>, Each>
}[Name]

/** An event as it was when it became a dead letter. */
export type FailedEvent<Data = unknown, Name = string> = FailedJob<Data, Name> &
  Required<Pick<TopicEvent, 'topic' | 'partition' | 'offset' | 'eventId'>>

type FailedEventIn<Events> = {
  [Name in keyof Events]: FailedEvent<Out<Events[Name], never>, Name>
}[keyof Events]

type EventHandler<Events, Name extends keyof Events, Added> = (
  event: EventIn<Events, Name>,
  context: { readonly step: ExactSteps } & Omit<DefinedContext<unknown>, 'state'> & Added,
) => unknown

type EventHandlers<Events, Added> =
  | { readonly [Name in keyof Events]?: EventHandler<Events, Name, Added> }
  | EventHandler<Events, keyof Events, Added>

/** The handler of an event, as in `EventHandlerOf<typeof orders, 'placed'>`. */
export type EventHandlerOf<
  Topic extends { readonly events: object },
  Name extends keyof Topic['events'] = keyof Topic['events'],
  Added = unknown,
> = EventHandler<Topic['events'], Name, Added>

/** A place in a topic: its oldest event, its end, or a time. A number is in ms since the epoch. */
export type TopicPosition = 'start' | 'end' | Date | number

/**
 * Options of `TopicDefinition.subscribe`: settings of its queue, and options of its worker. By
 * default, an event has 30 `attempts` in about 5 hours.
 */
export interface SubscribeOptions<Name = string, Failed = FailedEvent>
  extends WithDurations<WorkerOptions>,
    Omit<ReplayOptions, 'replay'>,
    WithDurations<
      Pick<SettingOptions, 'attempts' | 'backoff' | 'limiter' | 'history' | 'deadLetterRetention'>
    > {
  /** Where a new subscription starts. An existing one continues. Default: `end`. */
  readonly from?: TopicPosition | undefined
  /** The events that a module or a single function handles. Default: all of the definition. */
  readonly events?: readonly Name[] | undefined
  /** Events to skip although they have had a handler, or are not in the definition. */
  readonly skip?: readonly string[] | undefined
  /**
   * Whether its handlers get the events that were passed over before they existed, without an
   * operator's request. Default: true.
   */
  readonly deliverLate?: boolean | undefined
  /**
   * Called in a worker, at least once, for each event that becomes a dead letter of this
   * subscription, whatever the cause. If it throws, it is retried for about 2.5 hours.
   */
  readonly onFailure?: FailureHandler<Failed> | undefined
  /** A dead letter holds up its key until it is redriven or removed. Default: false. */
  readonly deadLetterHoldsKey?: boolean | undefined
  /**
   * How long an event that a worker's schema rejects waits for a worker that accepts it. With
   * false, it is a dead letter immediately. Default: 1 hour.
   */
  readonly schemaWait?: Duration | false | undefined
}

/** The compiler's messages list each overload, except one with another number of parameters. */
type NotApplicable = [never, never, never, never]

/** In a union with a module or a function, a handler named like their members gets no types. */
type Clashing = keyof string | keyof URL | keyof CallableFunction
type IfNamesClash<All, Args> = keyof All & Clashing extends never ? NotApplicable : Args

/** `Parameters` reads `Use` as its constraint, and a call as its default, which is `never`. */
type UnlessCalled<Use, Args> = [Use] extends [never] ? NotApplicable : Args

type SubscribeArguments<Events, Use> = [
  name: string,
  handlers: EventHandlers<Events, NoInfer<AddedBy<Use>>>,
  options?:
    | (SubscribeOptions<keyof Events & string, FailedEventIn<Events>> & Using<Use>)
    | undefined,
]

/** An event that has failed for good in one subscription. */
export interface DeadEvent extends DeadLetter, Pick<TopicEvent, 'topic' | 'partition' | 'offset'> {
  /** The record's value. Empty for a tombstone. */
  readonly bytes: Uint8Array
}

/** The methods that a test double of a subscription may lack. */
type FurtherSubscription = {
  /** Starts to deliver passed-over events, by default all with a handler. Returns their number. */
  deliverPassedOver(options?: { readonly events?: readonly string[] | undefined }): Promise<number>
  /** Forgets passed-over events, and returns their number. Default: all. */
  dropPassedOver(options?: { readonly events?: readonly string[] | undefined }): Promise<number>
}

/** Operates a subscription, without a worker. Its methods reject if it does not exist. */
export interface TopicSubscription extends Provided<FurtherSubscription> {
  readonly name: string
  /** The name of its queue, and of the consumer group that shows its lag. */
  readonly queueName: string
  readonly deadLetters: Pick<DeadLetters, 'redrive' | 'remove'> & {
    list(options?: ListOptions): Promise<DeadEvent[]>
  }
  /** Returns its lag, and its numbers of workers, dead letters and missed events. */
  describe(): Promise<SubscriptionInfo>
  /** No handler starts, in any process, until `resume`. */
  pause(): Promise<void>
  /** Ends a `pause`. */
  resume(): Promise<void>
  /** Continues from an earlier or later place, after the events that are jobs already. */
  replay(options: { readonly from: TopicPosition }): Promise<void>
  /** Deletes it with its dead letters. Rejects with NON_EMPTY_GROUP while it has workers. */
  delete(): Promise<void>
  /** Opens its queue, for `getJobs`, `cancel` and the like. Close it afterwards. */
  open(): Promise<Queue>
}

/** The result of `defineTopic`. It creates its topic when it is first used. */
export interface TopicDefinition<Events> {
  readonly name: string
  readonly events: Events
  /** Resolves when the event is stored. Rejects with ERR_SERIALIZATION for invalid data. */
  publish<Name extends keyof Events & string>(
    name: Name,
    ...data: Given<
      DataOfEach<{ [Each in keyof Events]: { data: Events[Each] } }, Name>,
      EventOptions & AddOptions
    >
  ): Promise<PublishedEvent>
  /** If any event is invalid, none is sent. If sending fails, some may have been stored. */
  publishBulk(
    events: readonly {
      [Name in keyof Events]: { readonly name: Name } & WithData<In<Events[Name], never>> &
        EventOptions
    }[keyof Events][],
    options?: AddOptions,
  ): Promise<PublishedEvent[]>
  /** Subscribes with a function for each event, or one for all. */
  subscribe<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    ...args: IfNamesClash<Events, SubscribeArguments<Events, Use>>
  ): Promise<Worker>
  /**
   * Creates the subscription if it is missing, and starts a worker. All workers of a subscription
   * share its events. It skips the definition's events that have never had a handler. Given the URL
   * or absolute path of a module, it runs that in threads.
   */
  subscribe<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    name: string,
    handlers: EventHandlers<Events, NoInfer<AddedBy<Use>>> | URL | string,
    options?: SubscribeOptions<keyof Events & string, FailedEventIn<Events>> & Using<Use>,
  ): Promise<Worker>
  /** The first form as `Parameters` reads it. */
  subscribe<const Use extends readonly unknown[] = never>(
    ...args: UnlessCalled<Use, SubscribeArguments<Events, Use>>
  ): Promise<Worker>
  /** Returns the default export for the module of the subscription with this name. */
  threadHandler<const Use extends readonly unknown[] = readonly WorkerMiddleware[]>(
    name: string,
    handlers: EventHandlers<Events, NoInfer<AddedBy<Use>>>,
    options?: Using<Use> & Pick<ReplayOptions, 'errors'>,
  ): JobHandler
  /** Returns a handle on a subscription, without any I/O. */
  subscription(name: string): TopicSubscription
  /** Describes the topic's subscriptions, of all services. */
  listSubscriptions(): Promise<SubscriptionInfo[]>
  /** Creates the topic now, instead of at its first use. */
  open(): Promise<void>
  /** Closes its workers, and sends pending events. The subscriptions stay in the cluster. */
  close(options?: WithDurations<CloseOptions>): Promise<void>
  /** Returns the same definition on another client. */
  using(client: QueueClient): TopicDefinition<Events>
}

/** What the implementation is checked against, as `AnyDefinition` is. */
export type AnyEvents = Readonly<Record<string, TypeSchema<unknown>>>
export type AnyTopic = TopicDefinition<AnyEvents>
