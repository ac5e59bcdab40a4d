// The shapes and limits of the requests in protocol/jobs.ts. The parts that only BullMQ's queues
// know are arguments.

import type { BullmqCommand, BullmqQuery, BullmqWait } from '@klamm/protocol/bullmq'
import { type Declarer, declarationLimits } from '@klamm/protocol/declarations'
import { holdErrorLength, holdReasons, type StepHold } from '@klamm/protocol/job-holds'
import { type OutputRead, outputLimits } from '@klamm/protocol/job-output'
import {
  type AlterJobsBody,
  type Claim,
  type ClaimJobsBody,
  type EnqueuedJob,
  type FlowNode,
  type GroupRules,
  type JobBackoff,
  type JobDebounce,
  type JobOperation,
  type JobOutcome,
  type JobQuery,
  type JobRate,
  type JobRules,
  type JobSelection,
  jobActions,
  jobParts,
  jobStates,
  jobLimits as limits,
  type NewJob,
  type Overtaking,
  type SchedulerDefinition,
  type StateChange,
  type StepFailure,
  type StepWait,
} from '@klamm/protocol/jobs'
import type { EventHandlers, TopicPosition } from '@klamm/protocol/subscriptions'
import {
  base64,
  boolean,
  checkedLater,
  integer,
  jobData,
  list,
  number,
  object,
  oneOf,
  optional,
  or,
  pair,
  type Shape,
  tagged,
  text,
} from './shapes.ts'

/** The last ms of the year 9999. */
const time = integer(0, 253_402_300_799_999)
/** A century. */
const duration = integer(0, 3_155_760_000_000)
const count = integer(0, 2 ** 31 - 1)
const counter = integer(0, 2 ** 48 - 1)
const label = text(limits.labelLength)
const name = text(limits.labelLength, 1)
const id = text(4 * limits.labelLength, 1)
const ids = list(id, limits.items)
const payload = base64(limits.payloadBytes)
const position = object<TopicPosition>({ topicId: name, offsets: list(counter, 100_000, 1) })
const handlers = object<EventHandlers>({
  build: optional(counter),
  events: optional(list(name, limits.items)),
  unnamed: optional(name),
  known: optional(list(name, limits.items)),
  skips: optional(list(name, limits.items)),
  deliversLate: optional(boolean),
  deadHoldsKey: optional(boolean),
})
const claim = pair(counter, count)
const state = oneOf(jobStates)
const cursor = optional(text(4_096))

const changeableRules = {
  priority: optional(integer(-limits.priority, limits.priority)),
  attempts: optional(integer(1, limits.attempts)),
  backoff: optional(
    object<JobBackoff>({ delayMs: duration, maxDelayMs: duration, jitter: number(0, 1) }),
  ),
  timeoutMs: optional(duration),
  version: optional(integer(1, limits.version)),
}

export const claimNameShape: Shape<Claim> = claim
export const rulesShape = object<JobRules>({ ...changeableRules, group: optional(label) })

const headers = optional(list(pair(label, or(null, payload)), limits.items))

const job = object<NewJob>({
  id,
  name: label,
  data: or(null, jobData(limits.payloadBytes)),
  key: optional(payload),
  headers,
  rules: optional(rulesShape),
  runAt: optional(time),
  dedup: optional(or('finished', time)),
  once: optional(pair(name, duration)),
  debounce: optional(object<JobDebounce>({ waitMs: duration, maxWaitMs: optional(duration) })),
})

const target = { topic: text(249, 1), partition: count, partitions: optional(count) }

const flowNode = object<FlowNode>({
  ...target,
  ref: name,
  job,
  dependsOn: list(count, limits.flowJobs),
  runsAfterFailure: optional(boolean),
})

const scheduler = object<SchedulerDefinition>({
  id: name,
  pattern: optional(name),
  timeZone: optional(name),
  everyMs: optional(integer(1, 3_155_760_000_000)),
  missed: oneOf(['skip', 'once', 'all']),
  skipsOverlap: optional(boolean),
  name: label,
  data: or(null, payload),
  headers,
  rules: optional(rulesShape),
})

const schedulerIds = optional(list(name, declarationLimits.schedulers))

const groupRules = object<GroupRules>({
  concurrency: optional(count),
  rate: optional(object<JobRate>({ max: count, windowMs: integer(1, 3_155_760_000_000) })),
  isPaused: optional(boolean),
})

const stepStart = {
  name,
  after: optional(count),
  gapMs: optional(duration),
  code: optional(count),
  outer: optional(name),
  outerAfter: optional(count),
  around: optional(list(name, limits.steps)),
  namesakes: optional(list(name, limits.namesakes)),
  replay: optional(oneOf(['exact'])),
}

const overtaking = object<Overtaking>({ end: name, uncalled: list(name, limits.uncalledSteps) })

const wait = tagged<StepWait, 'kind'>('kind', {
  sleep: { ...stepStart, ms: duration, until: optional(time) },
  event: {
    ...stepStart,
    ms: optional(duration),
    event: optional(name),
    events: optional(list(name, limits.waitEvents, 1)),
    replaces: optional(list(name, limits.steps)),
  },
  invoke: { ...stepStart, ...target, job },
  stored: stepStart,
})

const stepFailure = object<StepFailure>({
  error: text(limits.errorLength),
  thrown: optional(text(limits.thrownLength)),
  stack: optional(text(limits.stepStackLength)),
  isFinal: optional(boolean),
  needsNoUndo: optional(boolean),
  backoff: changeableRules.backoff,
})

const criteria = {
  name: optional(label),
  group: optional(label),
  search: optional(text(4 * limits.labelLength)),
  error: optional(name),
  numbers: optional(list(counter, limits.items)),
  mark: optional(pair(time, counter)),
}

const selection = object<JobSelection>({ ...criteria, states: list(state, jobStates.length, 1) })

const erased = { by: oneOf(['group', 'key', 'id']), values: list(id, limits.items, 1) }
const purge = {
  ...erased,
  token: name,
  ends: list(pair(target.topic, list(counter, 100_000)), 8, 1),
}

export const operationShapeWith = (command: Shape<BullmqCommand>): Shape<JobOperation> =>
  tagged<JobOperation, 'op'>('op', {
    add: { job, partitions: optional(count), intent: optional(name) },
    intend: { id, token: name },
    contest: { ids, partitions: count },
    unfinished: { ids, orLatest: optional(boolean) },
    locate: { id },
    yieldId: { id, number: counter },
    replace: { id, number: counter, at: optional(time) },
    hold: { id, token: name, target: optional(count), takesOver: optional(boolean) },
    flow: { id, nodes: list(flowNode, limits.flowJobs, 1) },
    cancel: { id, at: optional(time), children: optional(boolean) },
    remove: {
      id,
      number: optional(counter),
      only: optional(state),
      addedAt: optional(time),
      ifLatest: optional(boolean),
    },
    retry: { id, only: optional(state), from: optional(name), force: optional(boolean) },
    promote: { id, number: optional(counter), ifLatest: optional(boolean) },
    update: {
      id,
      number: optional(counter),
      ifLatest: optional(boolean),
      data: optional(payload),
      rules: optional(object<Omit<JobRules, 'group'>>(changeableRules)),
      runAt: optional(time),
    },
    bulk: {
      action: oneOf(['remove', 'retry']),
      state: oneOf(jobStates.filter(each => each !== 'active')),
      group: optional(label),
      until: optional(time),
      cursor,
      explains: optional(boolean),
    },
    change: { action: oneOf(jobActions), selection, cursor },
    erase: { ...erased, offset: counter, ignoresRetention: optional(boolean), cursor },
    forgetRelated: { keys: list(name, limits.items) },
    reclaim: { offset: counter },
    pause: { isPaused: boolean },
    setGroup: {
      group: label,
      rules: groupRules,
      keeps: optional(list(oneOf(['concurrency', 'rate', 'isPaused']), 3)),
    },
    setScheduler: { scheduler },
    placeScheduler: { scheduler },
    removeScheduler: { id: name, force: optional(boolean) },
    declareSchedulers: {
      by: object<Declarer>({
        process: name,
        since: time,
        build: optional(name),
        workerSince: optional(time),
        isOwner: optional(boolean),
      }),
      schedulers: optional(list(scheduler, declarationLimits.schedulers)),
      invalid: optional(list(pair(name, label), declarationLimits.schedulers)),
      elsewhere: schedulerIds,
      hasWorker: optional(boolean),
    },
    subscribe: { handlers, from: optional(position), amends: optional(boolean) },
    passedOver: {
      action: oneOf(['deliver', 'drop']),
      events: optional(list(name, limits.items, 1)),
    },
    replay: { from: position },
    pauseScheduler: { id: name, isPaused: boolean },
    runScheduler: { id: name, jobId: id },
    signal: { id, name, value: payload, at: optional(time), repeat: optional(name) },
    progress: { claim, value: payload },
    keepValidation: { claim, index: count, value: payload },
    log: { claim, text: text(limits.logLineLength) },
    write: {
      claim,
      values: list(base64(outputLimits.valueBytes), limits.items),
      step: optional(name),
      isFirst: optional(boolean),
      restarts: optional(boolean),
      keeps: optional(text(outputLimits.values * outputLimits.hashLength)),
      marks: optional(text(outputLimits.marksLength)),
      tail: optional(object({ after: counter, until: counter, count, length: counter })),
      tailStep: optional(name),
    },
    step: { claim, name, value: payload, startedAt: time },
    endStep: {
      ...stepStart,
      claim,
      kind: oneOf(['run', 'sleep', 'event', 'invoke']),
      startedAt: time,
      value: optional(payload),
      failure: optional(stepFailure),
    },
    registerUndo: { claim, name, replay: stepStart.replay },
    endUndo: { claim, name },
    startWaits: { claim, waits: list(wait, limits.steps) },
    wake: { claim, patienceMs: duration, overtaking: optional(overtaking) },
    importDead: {
      source: name,
      offset: counter,
      job,
      attemptsMade: count,
      failedAt: time,
      error: text(limits.errorLength),
      stack: optional(text(limits.stackLength)),
    },
    importEnded: {
      id,
      state: oneOf(['completed', 'cancelled'] as const),
      at: time,
      progress: optional(payload),
      result: optional(payload),
      error: optional(text(limits.errorLength)),
    },
    endMigration: {},
    bullmq: { command },
    feed: { source: name, message: text(Number.POSITIVE_INFINITY) },
    deliver: { source: name, sequence: counter, message: text(Number.POSITIVE_INFINITY) },
  })

/** The operations are checked one by one, so that an invalid one does not fail the others. */
export const alterShape = object<AlterJobsBody>({
  session: optional(name),
  sequence: optional(counter),
  operations: list(checkedLater<JobOperation>(), limits.items, 1),
})

export const outcomeShape = tagged<JobOutcome, 'is'>('is', {
  completed: {
    claim,
    result: optional(payload),
    error: optional(text(limits.errorLength)),
    state: optional(
      object<StateChange>({
        value: or(null, payload),
        ttlMs: optional(integer(1, 3_155_760_000_000)),
      }),
    ),
    enqueued: optional(list(object<EnqueuedJob>({ ...target, job }), limits.enqueued, 1)),
  },
  failed: {
    claim,
    error: text(limits.errorLength),
    stack: optional(text(limits.stackLength)),
    isFinal: optional(boolean),
    thrown: optional(text(limits.thrownLength)),
    retryAfterMs: optional(duration),
    schemaWaitMs: optional(duration),
    passed: optional(count),
    repeats: optional(list(count, limits.steps)),
  },
  released: {
    claim,
    isUnstarted: optional(boolean),
    passed: optional(count),
    delayMs: optional(integer(1, 3_155_760_000_000)),
    repeats: optional(list(count, limits.steps)),
    lacks: optional(oneOf(['handler'])),
    held: optional(
      object<StepHold>({
        step: name,
        reason: oneOf(holdReasons),
        newStep: optional(name),
        error: optional(text(holdErrorLength)),
      }),
    ),
  },
  suspended: { claim, waits: list(wait, limits.steps, 1) },
})

const waitMs = number(0, limits.waitMs)

/** The outcomes are checked one by one. */
export const claimShape = object<ClaimJobsBody>({
  worker: name,
  sequence: counter,
  label: optional(label),
  build: optional(integer(0, 2 ** 32 - 1)),
  since: optional(integer(0, Number.MAX_SAFE_INTEGER)),
  version: changeableRules.version,
  outcomes: optional(list(checkedLater<JobOutcome>(), limits.items)),
  capacity: integer(0, limits.capacity),
  maxSuspicion: optional(count),
  waitMs: optional(waitMs),
  outcomeWaitMs: optional(integer(0, limits.waitMs)),
  held: optional(list(claim, limits.capacity)),
  followers: optional(integer(0, limits.followers)),
  canUndo: optional(boolean),
  wantsSkipped: optional(boolean),
  leaves: optional(boolean),
})

const outputRead = object<OutputRead>({
  id,
  number: optional(counter),
  after: count,
  voids: optional(count),
})
const page = { limit: integer(1, limits.items), cursor }
const parts = optional(list(oneOf([...jobParts, 'replay', 'enqueued']), jobParts.length + 2))

export const queryShapeWith = (
  bullmqQuery: Shape<BullmqQuery>,
  bullmqWait: Shape<BullmqWait>,
): Shape<JobQuery> =>
  tagged<JobQuery, 'op'>('op', {
    summary: {},
    statistics: { span: oneOf(['hour', 'day', 'week']) },
    find: { ids, parts },
    reserved: { ids },
    holders: { ids },
    delivered: { sequence: counter },
    keptIn: { partitions: counter },
    retriesReported: {},
    passedRanges: { after: integer(0, Number.MAX_SAFE_INTEGER) },
    purge,
    purged: purge,
    links: {},
    related: { ...erased, after: optional(name) },
    messages: { to: target.topic },
    migrated: {},
    list: {
      ...page,
      state: optional(state),
      order: optional(oneOf(['oldest', 'newest', 'run'])),
      ...criteria,
      parts,
    },
    count: { selection, byError: optional(boolean), cursor },
    dependencies: { ...page, id, number: optional(counter) },
    result: { id, number: counter },
    steps: { claim, after: count },
    output: { reads: list(outputRead, limits.items, 1) },
    groups: { ...page, group: optional(label) },
    schedulers: page,
    declarations: { build: optional(name), ids: schedulerIds },
    state: { key: name },
    states: { ...page, prefix: optional(label) },
    bullmq: { queries: list(bullmqQuery, limits.items, 1) },
    bullmqWait: { wait: bullmqWait },
    watch: {
      watcher: name,
      add: optional(ids),
      remove: optional(ids),
      wantsOutput: optional(boolean),
      waitMs,
    },
  })
