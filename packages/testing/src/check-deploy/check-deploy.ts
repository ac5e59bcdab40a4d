// `checkDeploy` and `saveDeploySample`: what a build would do to the work that a cluster stores.
// See docs/internals/design/testing.md#checking-a-deploy.

import { ConfigError } from '@klamm/base/env'
import { eventOf } from '@klamm/broker/deploy-rules'
import { Kafka } from '@klamm/client'
import { type ClientCore, checkNames } from '@klamm/client/internal'
import {
  deployLink,
  matcherOf,
  msOf,
  readWork,
  type WorkerCode,
} from '@klamm/client/internal/deploy-check'
import { InconclusiveError } from '../inconclusive-error.ts'
import { Findings, isProblem, withProgress } from './findings.ts'
import { readOtherQueues, type Workers } from './other-queues.ts'
import { QueueCheck } from './queue-check.ts'
import { type Line, omitsSimilar, readSample, sampled, writeSample } from './sample-file.ts'
import type { CheckDeployOptions, DeployBuild, DeployReport, DeploySampleOptions } from './types.ts'

/** A replay waits a second for a missing step, so many run at once. A job and a step weigh 1. */
const inFlight = { weight: 2_000, bytesPerWeight: 16 * 1024 }
/** A replay needs a turn of the event loop for each step, and reading a file takes none. */
const linesPerTurn = 16
const maxTimeoutMs = 2 ** 31 - 1
const nothingRead = {
  sample: 'the sample has no work, so nothing was checked; save one while jobs wait',
  cluster: 'the cluster has no queue of the build, so nothing was checked; is it the right one?',
}
const noWorker = 'the build has no worker for it'

/**
 * Reports what a build would do to the stored jobs, events, settings and schedulers, and changes
 * nothing. Rejects if work would be held, rejected, failed or skipped, and otherwise with
 * InconclusiveError if some could not be checked. Both errors have the `report`. No step runs, but
 * the code between a job's stored steps does.
 */
export async function checkDeploy(
  build: DeployBuild,
  options: CheckDeployOptions,
): Promise<DeployReport> {
  checkNames(
    'checkDeploy',
    options,
    ['against', 'allow', 'onJob', 'timeout', 'strict', 'otherQueues'],
    false,
  )
  const { against, allow, onJob } = options
  const workers = workersOf(build)
  const rules = rulesOf(workers, options)
  for (const [name, given] of Object.entries({ allow, onJob }))
    demand(given === undefined || typeof given === 'function', `${name} must be a function`)
  demand(isFile(against) || isClient(against), 'against must be a client, or the path of a sample')
  // For a file, the client only supplies a clock, and never connects.
  await using core = (isFile(against) ? new Kafka({ brokers: ['127.0.0.1:1'] }) : against).core()
  const lines = isFile(against) ? readSample(against) : readCluster(core, workers, rules)
  const findings = new Findings(options)
  const seen = await checkAll(core, workers, withProgress<Line>(lines), findings, rules)
  // An empty queue is an answer only while it is empty, and a sample is used long after that.
  if (!seen.hasWork && !findings.hasProblem && (isFile(against) || !seen.hasQueue))
    findings.add('', ['unchecked', nothingRead[isFile(against) ? 'sample' : 'cluster']])
  const report = findings.report()
  const problems = report.findings.filter(each => isProblem(each) && allow?.(each) !== true)
  if (problems.length === 0) return report
  const message = `the build is not known to be safe for the stored work:\n${report.text}`
  if (problems.every(({ outcome }) => outcome === 'unchecked'))
    throw new InconclusiveError(`${message}\nTo accept a finding, return true for it in allow`, {
      report,
    })
  const error = new Error(message)
  throw Object.defineProperty(error, 'report', { value: report })
}

/** Writes a file for `checkDeploy`, with some jobs of the build's queues. It has users' data. */
export async function saveDeploySample(
  build: DeployBuild,
  options: DeploySampleOptions,
): Promise<void> {
  checkNames('saveDeploySample', options, ['from', 'to', 'perPath'], false)
  const { from, to, perPath = 3 } = options
  demand(isClient(from), 'from must be a client')
  demand(isFile(to), 'to must be the path of a file')
  const isCount = perPath >= 1 && Math.floor(perPath) === perPath
  demand(isCount, `perPath must be a positive integer or Infinity, got ${perPath}`)
  const workers = workersOf(build)
  await using core = from.core()
  await writeSample(to, sampled(withProgress(readCluster(core, workers)), perPath))
}

interface Rules {
  readonly timeoutMs: number
  /** Whether the queue is outside the build, and declared as that of another service. */
  isForeign(queue: string): boolean
}

function rulesOf(
  workers: Workers,
  { timeout = 10_000, strict, otherQueues }: CheckDeployOptions,
): Rules {
  const timeoutMs = msOf('timeout', timeout)
  demand(
    timeoutMs > 0 && timeoutMs <= maxTimeoutMs,
    `timeout must be 1 ms to 24 days, got ${timeout}`,
  )
  demand(typeof (strict ?? false) === 'boolean', `strict must be true or false, got ${strict}`)
  const isName = (each: unknown): boolean => typeof each === 'string' || each instanceof RegExp
  demand(
    otherQueues === undefined || (Array.isArray(otherQueues) && otherQueues.every(isName)),
    `otherQueues must be an array of names and regular expressions, got ${otherQueues}`,
  )
  const isListed = matcherOf(otherQueues)
  return {
    timeoutMs,
    isForeign: queue => queue !== '' && !workers.has(queue) && isListed?.(queue) === true,
  }
}

/** Without `rules`, it reads for a sample, which a build with further handlers will get. */
async function* readCluster(
  core: ClientCore,
  workers: Workers,
  rules?: Rules,
): AsyncGenerator<Line> {
  for (const [queue, { kinds }] of workers) {
    const wants = (name: string): boolean => rules === undefined || kinds.has(name)
    for await (const entry of readWork(core, queue, { eventOf, wants })) yield { queue, ...entry }
  }
  yield* readOtherQueues(core, workers, rules?.isForeign)
}

function addRemark(findings: Findings, line: Extract<Line, { message: string }>): void {
  const { queue, type, message, count, other } = line
  if (other !== undefined) findings.add(other, [count > 0 ? 'held' : 'unchecked', message], count)
  else findings.add(queue, [type, message], count)
  if (message === omitsSimilar) findings.addPartial(queue, message, count)
  if (other || type === 'unchecked' || message === omitsSimilar) findings.counts.unread += count
}

async function checkAll(
  core: ClientCore,
  workers: Workers,
  lines: AsyncIterable<Line>,
  findings: Findings,
  rules: Rules,
): Promise<{ hasQueue: boolean; hasWork: boolean }> {
  const seen = { hasQueue: false, hasWork: false }
  const [checks, unseen] = [new Map<string, QueueCheck>(), new Set(workers.keys())]
  const errors: unknown[] = []
  let [count, weight, onEnd] = [0, 0, (): void => {}]
  const nextEnd = (): Promise<void> =>
    new Promise(resolve => {
      onEnd = resolve
    })
  try {
    for await (const given of lines) {
      const { queue } = given
      const [code, check] = [workers.get(queue), checks.get(queue)]
      const isDue = given.type === 'passedOver' && code?.kinds.has(given.event.job.name)
      const line: Line = isDue ? { ...given.event, queue } : given
      const other = 'other' in line ? line.other : undefined
      if (rules.isForeign(other ?? queue) || workers.has(other ?? '')) continue
      unseen.delete(queue)
      if (line.type === 'job') findings.counts.read += 1
      if (line.type === 'queue') seen.hasQueue ||= line.states.normal !== 'missing'
      else seen.hasWork ||= !('message' in line)
      if ('message' in line) addRemark(findings, line)
      else if (line.type === 'queue' && code)
        checks.set(queue, new QueueCheck(core, code, line, findings, rules.timeoutMs))
      else if (check !== undefined) {
        const own = weightOf(line)
        weight += own
        const taken = check.take(line).catch(error => errors.push(error))
        void taken.then(() => {
          weight -= own
          onEnd()
        })
      } else if (line.type === 'job') findings.add(queue, ['held', noWorker], line.job.id)
      else if (line.type === 'scheduler' || line.type === 'passedOver')
        findings.add(queue, ['held', noWorker], 1)
      if (++count % linesPerTurn === 0) await core.env.clock.sleep(0)
      while (weight >= inFlight.weight) await nextEnd()
      if (errors.length > 0) break
    }
  } finally {
    while (weight > 0) await nextEnd()
  }
  if (errors.length > 0) throw errors[0]
  for (const check of checks.values()) await check.finish()
  for (const queue of unseen) findings.add(queue, ['unchecked', 'it is not in the sample'])
  return seen
}

function weightOf(line: Line): number {
  const { steps = [], data } = line.type === 'job' ? line.job : {}
  const own = (line.type === 'state' ? line.value : data)?.length ?? 0
  const bytes = steps.reduce((sum, { value = '' }) => sum + value.length, own)
  return 1 + steps.length + Math.floor(bytes / inFlight.bytesPerWeight)
}

function workersOf(build: DeployBuild): Workers {
  const shape = 'a build must be an array such as [[queue, handlers], [topic, { name: handlers }]]'
  demand(Array.isArray(build) && build.length > 0 && build.every(Array.isArray), shape)
  const workers = new Map<string, WorkerCode>()
  const add = (code: WorkerCode): void => {
    demand(!workers.has(code.target.name), `a build must list ${code.target.name} only once`)
    workers.set(code.target.name, code)
  }
  for (const [definition, handlers, options] of build) {
    const link = Reflect.get(Object(definition), deployLink)
    demand(link !== undefined && !!handlers, shape)
    if (typeof link !== 'function') {
      checkNames(
        `the check of ${definition.name}`,
        options ?? {},
        ['context', 'errors', 'batch'],
        false,
      )
      add({ ...link, ...options, handlers })
      continue
    }
    const rule = 'must be followed only by { name: handlers } or { name: [handlers, options] }'
    demand(Object.keys(handlers).length > 0 && !options, `the topic ${definition.name} ${rule}`)
    for (const [name, given] of Object.entries(handlers)) {
      const [own, { context, ...rest } = Object()] = Array.isArray(given) ? given : [given]
      add({ ...link(name, own, rest), handlers: own, context, errors: rest.errors })
    }
  }
  return workers
}

function isFile(given: unknown): given is string | URL {
  return (typeof given === 'string' && given !== '') || Object(given).protocol === 'file:'
}

function isClient(given: unknown): boolean {
  return typeof Object(given).core === 'function'
}

function demand(isMet: boolean, rule: string): void {
  if (!isMet) throw new ConfigError(rule)
}
