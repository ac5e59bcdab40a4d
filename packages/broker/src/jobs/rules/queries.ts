// The queries of DescribeJobs. They change no row.

import type { RelatedJob } from '@klamm/protocol/job-erasure'
import {
  type DescribedGroup,
  type DescribedJob,
  type FlowLink,
  type JobAttempt,
  type JobDependency,
  type JobEvent,
  type JobPart,
  type JobQueries,
  type JobQuery,
  jobLimits,
  type Page,
  type PageQuery,
  type StoreSummary,
} from '@klamm/protocol/jobs'
import { heldJobs, holdOf, isUnhandled, unhandledJobs } from '../state/declined.ts'
import { groupHeldBy } from '../state/groups.ts'
import { currentJob, findDependent, findJob, holderOf, isReserved } from '../state/ids.ts'
import { isFinal, type Job, listedJob, readJob, shownRules, versionOf } from '../state/job.ts'
import { findState, listStates } from '../state/key-state.ts'
import { detailKey, kinds } from '../state/keys.ts'
import { listed } from '../state/listing.ts'
import { isDelivered } from '../state/outbox.ts'
import { periodsOf } from '../state/passed-over.ts'
import { payloadOf, resultOf } from '../state/payloads.ts'
import { unreadSignals } from '../state/signal-rows.ts'
import { isHeld } from '../state/states.ts'
import { readStatistics } from '../state/statistics.ts'
import { maxNamedWaits, openWaits, stepsOf } from '../state/step-rows.ts'
import type { Group, Store } from '../state/store.ts'
import { describeUndo, isUndoing, pendingUndos } from '../state/undo-rows.ts'
import { connectedVersion, jobsAbove, rowUpTo } from '../state/versions.ts'
import type { Watcher } from '../state/watchers.ts'
import { after, end, numberAt, quoted } from '../table/core/key-parts.ts'
import { agreesOnState, queueHeldBy } from './claiming.ts'
import { heldAfterCrash } from './crash-holds.ts'
import { deadLength } from './dead-size.ts'
import { declarationsOf, describeSchedulers } from './declared-schedulers.ts'
import { areRetriesReported } from './dependencies.ts'
import { errorOf, eventOf } from './endings.ts'
import { describeMessages } from './erasing.ts'
import { isKeptIn } from './kept-copies.ts'
import { findResult } from './kept-results.ts'
import { retryingJobs } from './last-error.ts'
import { claimedJob } from './outcomes.ts'
import { readOutputs } from './output.ts'
import { listRelated } from './related-jobs.ts'
import type { Scheduler } from './schedulers.ts'
import {
  candidates,
  costOf,
  countJobs,
  isFiltered,
  isFound,
  isKept,
  jobsPerTurn,
  maxRead,
} from './selection.ts'
import { judge } from './stuck.ts'
import { subscriptionSummary, withoutEventNames } from './subscribing.ts'
import { undoersOf } from './undoing.ts'

export type ImmediateQuery = Exclude<
  keyof JobQueries,
  'list' | 'watch' | 'bullmqWait' | 'purge' | 'purged' | 'links'
>

export function answer<N extends ImmediateQuery>(
  store: Store,
  query: JobQuery<N>,
): JobQueries[N][1] {
  const own = store.kind.answer(store, query as JobQuery) as JobQueries[N][1] | undefined
  return own ?? answerers[query.op](store, query)
}

const answerers: {
  readonly [N in ImmediateQuery]: (store: Store, query: JobQueries[N][0]) => JobQueries[N][1]
} = {
  summary: judgedSummaryOf,
  messages: describeMessages,
  related: listRelated,
  statistics: (store, { span }) => readStatistics(store, span),
  find(store, { ids, parts = [] }) {
    const found: (DescribedJob | null)[] = []
    let length = 0
    for (const id of ids) {
      const job = currentJob(store, id)
      const outdated = job?.extras?.hasYieldedId && isFinal(job.state) && { isOutdated: true }
      found.push(job === undefined ? null : { ...describe(store, job, parts), ...outdated })
      length += job === undefined ? 0 : costOf(job, parts.length > 0)
      if (length >= maxRead.length) break
    }
    return found
  },
  reserved: (store, { ids }) => ids.map(id => isReserved(store, id, false)),
  holders: (store, { ids }) => ids.map(id => holderOf(store, id)),
  delivered: (store, { sequence }) => isDelivered(store, sequence),
  keptIn: (store, { partitions }) => isKeptIn(store, partitions),
  retriesReported: areRetriesReported,
  migrated: store => store.otherTopics.migration.isMigrated(store),
  count: countJobs,
  dependencies(store, query) {
    const { id, number } = query
    // A job with a chosen id is a dependent under its alias.
    const job =
      number === undefined
        ? (findDependent(store, id) ?? currentJob(store, id))
        : readJob(store, number)
    if (job?.id !== id) return noItems
    const page = pageOf<JobDependency>(store, detailKey(job.number, 'dependency'), query)
    return { ...page, runsAfterFailure: job.extras?.runsAfterFailure }
  },
  result: (store, { id, number }) => findResult(store, id, number),
  steps(store, { claim, after: order }) {
    const job = claimedJob(store, claim)
    return job ? (stepsOf(store, job) ?? []).filter(step => (step.order ?? 0) > order) : null
  },
  output: (store, { reads }) => readOutputs(store, reads, maxRead.length),
  groups(store, query) {
    const prefix = kinds.group + (query.group === undefined ? '' : quoted(query.group))
    const { items, cursor } = pageOf<Group>(store, prefix, query)
    const isShown = ({ waiting, active, holding, rules }: Group): boolean =>
      waiting + active + holding > 0 || rules !== undefined
    const described = (group: Group) => ({
      ...describeGroup(store, group),
      cursor: quoted(group.name),
    })
    return { items: items.filter(isShown).map(described), cursor }
  },
  state: (store, { key }) => findState(store, key),
  states: listStates,
  passedRanges: (store, query) =>
    periodsOf(store).find(({ number }) => number > query.after) ?? null,
  declarations: declarationsOf,
  // A queue of that kind answers the query, and the API refuses it for others.
  bullmq: () => [],
  schedulers(store, query) {
    const { items, cursor } = pageOf<Scheduler>(store, kinds.scheduler, query)
    return { items: describeSchedulers(store, items), cursor }
  },
}

const noItems = { items: [] }

export function judgedSummaryOf(store: Store): StoreSummary {
  const summary = summaryOf(store)
  return {
    ...summary,
    ...judge(store, summary),
    unhandled: unhandledJobs(store),
    held: heldJobs(store),
    heldAfterCrash: heldAfterCrash(store),
    deadBytes: deadLength(store),
    keptResultBytes: store.meta.keptResultsLength,
  }
}

/** For a user who may not read the queue: without the texts of its jobs. */
export function briefSummaryOf(store: Store): StoreSummary {
  const { stuck, unhandled, held, ...summary } = judgedSummaryOf(store)
  return {
    ...summary,
    subscription: summary.subscription && withoutEventNames(summary.subscription),
    lastError: undefined,
    heldAfterCrash: undefined,
    unhandled: unhandled && { ...unhandled, names: [] },
    held: held && { ...held, steps: [] },
    stuck: stuck && { ...stuck, group: undefined, jobId: undefined },
  }
}

/** Without `stuck`, `overdue`, `unhandled` and `held`, which may take thousands of rows. */
export function summaryOf(store: Store): StoreSummary {
  const { meta, rows } = store
  const [oldest] = listed(store, { state: 'waiting' }, 1)
  const nextDue = rows.first(kinds.delayed)?.[0]
  const nextDueAt = nextDue === undefined ? undefined : numberAt(nextDue, 1)
  const oldestWaitingAt = oldest && readJob(store, oldest.number)?.at
  const heldBy = queueHeldBy(store) ?? heldByState(store)
  const isHeldByGroups = meta.counts.waiting > 0 && rows.first(kinds.turn) === undefined
  const version = connectedVersion(store)
  const tooNew = jobsAbove(store, version)
  const isHeldByVersion = tooNew !== undefined && rowUpTo(store, kinds.turn, version) === undefined
  const workers = [...store.workers.byId.values()].filter(
    ({ hasCalled, isDisconnected, claims }) => (hasCalled && !isDisconnected) || claims.size > 0,
  )
  return store.kind.summarize(store, {
    counts: { ...meta.counts },
    retrying: retryingJobs(store),
    oldestWaitingAt,
    nextDueAt,
    isPaused: meta.isPaused,
    heldBy: heldBy ?? (isHeldByGroups ? 'groups' : isHeldByVersion ? 'version' : undefined),
    tooNew,
    invalid: meta.invalid,
    ...(meta.subscription && { subscription: subscriptionSummary(store, meta.subscription) }),
    schedulers: meta.schedulers,
    states: store.rules.hasState ? (meta.states ?? 0) : undefined,
    outbox: meta.outbox,
    totals: { ...meta.totals },
    lastError: meta.lastError,
    recoveredAt: meta.recoveredAt,
    bytes: rows.tree.root.length + (meta.referencedBytes ?? 0),
    workers: workers.slice(0, jobLimits.items).map(({ label, capacity, claims, version }) => ({
      label,
      capacity,
      active: claims.size,
      version: version || undefined,
    })),
  })
}

/** Takes a watcher's events, and the current states that it is owed. */
export function takeEvents(store: Store, watcher: Watcher): JobEvent[] {
  const { events } = watcher
  let length = watcher.eventsLength
  Object.assign(watcher, { events: [], eventsLength: 0 })
  for (const id of watcher.stale) {
    if (length >= maxRead.length) break
    const job = findJob(store, id) ?? currentJob(store, id)
    events.push(job === undefined ? { id, state: null } : eventOf(store, job))
    length += 200 + (job?.length ?? 0)
    if (job !== undefined && isFinal(job.state)) store.watchers.remove(watcher, id)
    else watcher.stale.delete(id)
  }
  return events
}

/** Yields after each `jobsPerTurn.read` jobs of a search. The store may change meanwhile. */
export function* listInSteps(
  store: Store,
  query: JobQueries['list'][0],
): Generator<void, JobQueries['list'][1]> {
  const { limit, state, search, parts = [] } = query
  const criteria = { ...query, states: state && [state] }
  const items: JobQueries['list'][1]['items'][number][] = []
  let [position, length] = [query, 0]
  const numbers = new Set<number>()
  const [total, count] = isFiltered(query) ? [maxRead.jobs, jobsPerTurn.read] : [limit, limit + 1]
  for (let read = count; ; read += count) {
    const page = candidates(store, criteria, position, count)
    let [seen, isPaused] = [0, false]
    for (const [i, { number, cursor }] of page.entries()) {
      const job = query.numbers ? readJob(store, number) : listedJob(store, number)
      // A job can move within the list between two steps.
      if (job !== undefined && isKept(job, criteria) && !numbers.has(number)) {
        numbers.add(number)
        if (isFound(store, job, query))
          items.push({ ...describe(store, job, parts), cursor, number })
        length += costOf(job, parts.length > 0 || search !== undefined)
      }
      const isFull = items.length >= limit || length >= maxRead.length
      if (i + 1 === count ? isFull || read >= total : isFull && i + 1 < page.length)
        return { items, cursor }
      seen += 1
      isPaused = seen < page.length && store.disk?.mayRead(true) === false
      if (isPaused) break
    }
    if (page.length < count && !isPaused) return { items }
    position = { ...query, cursor: page[seen - 1]?.cursor }
    read -= count - seen
    if (read >= maxRead.jobs) return { items, cursor: position.cursor }
    yield
  }
}

function describe(store: Store, job: Job, parts: readonly JobPart[]): DescribedJob {
  const { rows } = store
  const { number, id, name, state, addedAt, timestamp, attemptsMade, extras } = job
  const has = (part: JobPart): boolean => extras !== undefined && parts.includes(part)
  const all = <T>(part: JobPart, detail: 'attempt' | 'log' | 'dependency'): T[] | undefined => {
    const values = has(part) ? rows.readAll<T>(detailKey(number, detail)) : []
    return values.length > 0 ? values : undefined
  }
  const parent = extras?.parent
  return store.kind.describe(store, job, parts, {
    id,
    name,
    state,
    rules: shownRules(job),
    addedAt,
    timestamp,
    attemptsMade,
    runAt: state === 'delayed' ? job.at : undefined,
    startedAt: job.start > 0 ? job.startedAt : undefined,
    finishedAt: isFinal(state) ? job.at : undefined,
    heldBy: jobHeldBy(store, job),
    unhandled: isUnhandled(store, job) || undefined,
    held: holdOf(store, job),
    isPutOff: state === 'delayed' ? extras?.isPutOff : undefined,
    failureOf: extras?.failureOf?.id,
    minWorkerVersion: extras?.ownVersion === undefined ? undefined : versionOf(job),
    undo: describeUndo(store, job, has('steps')),
    worker: store.workers.of(number)?.label,
    ...(job.extras && { ...errorOf(store, job), thrown: undefined }),
    waits:
      state === 'suspended' && parts.length > 0
        ? openWaits(store, job).slice(0, maxNamedWaits)
        : undefined,
    flow: extras?.flow,
    parent: parent && { topic: parent.topic, partition: parent.partition, id: parent.id },
    payload: parts.includes('data') ? payloadOf(store, job) : undefined,
    result: parts.includes('result') ? resultOf(store, job) : undefined,
    progress: has('progress') ? rows.read<string>(detailKey(number, 'progress')) : undefined,
    attempts: all<JobAttempt>('attempts', 'attempt'),
    log: all<[number, string]>('log', 'log'),
    steps: has('steps') ? stepsOf(store, job) : undefined,
    ...(has('replay') && {
      replay: {
        isExact: extras?.replay !== undefined,
        signals: unreadSignals(store, job),
        undos: pendingUndos(store, job).map(undo => undo.name),
      },
    }),
    ...(has('enqueued') && { enqueued: rows.read<RelatedJob[]>(detailKey(number, 'enqueued')) }),
    dependencies: has('dependencies') ? briefDependencies(store, job) : undefined,
    dependents: has('dependents')
      ? rows.read<FlowLink[]>(detailKey(number, 'dependents'))
      : undefined,
  })
}

function briefDependencies(store: Store, job: Job): JobDependency[] | undefined {
  const { rows } = store
  const prefix = detailKey(job.number, 'dependency')
  const dependencies: JobDependency[] = []
  rows.tree.scan(prefix, prefix + end, (_, value) => {
    // Cut the result out first: a thousand of them can hold a gigabyte.
    const brief = value.replace(/,"result":"[^"]*"/, '')
    return dependencies.push(JSON.parse(brief) as JobDependency) > 0
  })
  return dependencies.length > 0 ? dependencies : undefined
}

function describeGroup(store: Store, group: Group): DescribedGroup {
  const { name, waiting, active, rules } = group
  const heldBy = waiting > 0 ? groupHeldBy(store, group) : undefined
  return {
    group: name,
    waiting,
    active,
    rules,
    heldBy: heldBy ?? heldByVersion(store, group.version),
  }
}

/** After a rollback to a build whose workers do not have the option `state`. */
function heldByState(store: Store): 'state' | undefined {
  if (!store.rules.hasState || store.meta.counts.waiting === 0) return undefined
  const connected = [...store.workers.byId.values()].filter(w => w.hasCalled && !w.isDisconnected)
  const isHeld = connected.length > 0 && !connected.some(worker => agreesOnState(store, worker))
  return isHeld ? 'state' : undefined
}

function jobHeldBy(store: Store, job: Job): DescribedJob['heldBy'] {
  if (isHeld(job)) return 'quorum'
  const isPutAside = job.state === 'delayed' && job.attemptsMade === 0 && isUndoing(job)
  if (isPutAside && undoersOf(store, job).length === 0) return 'version'
  return job.state === 'waiting' ? heldByVersion(store, versionOf(job)) : undefined
}

function heldByVersion(store: Store, version = 0): 'version' | undefined {
  return version > 0 && version > connectedVersion(store) ? 'version' : undefined
}

/** A page of the rows with the prefix, which hold JSON. */
export function pageOf<T>({ rows }: Store, prefix: string, { limit, cursor }: PageQuery): Page<T> {
  const items: T[] = []
  let [length, last, hasMore] = [0, '', false]
  rows.tree.scan(
    cursor === undefined ? prefix : after(prefix + cursor),
    prefix + end,
    (key, value) => {
      hasMore = items.length >= limit || length >= maxRead.length
      if (hasMore) return false
      items.push(JSON.parse(value) as T)
      length += value.length
      last = key
      return true
    },
  )
  return { items, cursor: hasMore ? last.slice(prefix.length) : undefined }
}
