// Judges the history of a finished job by the five rules (invariants EXACT-1 to EXACT-5), and
// by the invariants of all steps. Every run counts: also one that was aborted or dropped, one that
// undoes the job, and those of a job that was cancelled.

import { nodeClock } from '@klamm/base/node'
import type { JobDetails, Steps } from '@klamm/client'
import { errorClasses, interpret } from './handler.ts'
import { type Event, eventsOf, type History, isEnd, type Run } from './history.ts'
import { changeOf, type ErrorKind, type Part, partsIn } from './programs.ts'
import type { Edit } from './scenario.ts'

/** `output` has the values that are not void. */
export async function checkJob(
  history: History,
  job: JobDetails,
  output: readonly unknown[],
): Promise<void> {
  checkRunEnds(history)
  checkCopies(history)
  checkRemovals(history)
  checkOrder(history)
  checkWinners(history)
  checkCalls(history)
  const held = JSON.stringify(job.held)
  history.must('EXACT-6', job.finishedAt !== undefined, `the job stays ${job.state}, held: ${held}`)
  checkForgotten(history, job)
  checkUndos(history, job)
  checkOutput(history, job, output)
  await checkResult(history, job)
}

/** For a job that has come to rest under the edited build (invariants EXACT-2, -7 and -8). */
export function checkEdited(history: History, job: JobDetails, edit: Edit): void {
  const { state, finishedAt, held, error, undo } = job
  const now = `the job is ${state}: ${JSON.stringify({ held, error, undo })}`
  if (edit === 'bug') {
    const isHeld = held?.error?.includes('the bug') === true
    // A job that the operator has cancelled keeps the error of its last failed attempt.
    const { cancelAt = Number.POSITIVE_INFINITY } = history.program
    const isCancelled = state === 'cancelled' && history.firsts.size >= cancelAt
    const hasOwnCause = isCancelled || !error?.includes('the bug')
    const hasOwnEnd = finishedAt !== undefined && hasOwnCause && undo?.state !== 'failed'
    history.must('EXACT-7', isHeld || hasOwnEnd, now)
  } else if (edit === 'rename') {
    const hasBoth = history.firsts.has('resolved unlisted') && history.firsts.has('call added')
    history.must('EXACT-2', !hasBoth, 'a finished step has run again under a new name')
    history.must('EXACT-6', finishedAt !== undefined || held?.step === 'unlisted', now)
  } else history.must('EXACT-8', finishedAt !== undefined, now)
  for (const { name, text, index } of eventsOf(history, 'patched')) {
    const hasEnded = eventsOf(history, 'resolved', name).some(each => each.index < index)
    const isTaken = text === `${changeOf(name) === 'added'}`
    history.must('EXACT-8', isTaken || !hasEnded, `the job has left the branch with ${name}`)
  }
}

/** The ends of the steps that every build has. */
function isLastingEnd(event: Event): boolean {
  return isEnd(event) && changeOf(event.name) === undefined
}

/**
 * The events without those of probes: runs of a retry that end before they get the retried step's
 * end, and call no other function. Nothing builds on the path that they take.
 */
function decisiveEvents({ runs, events }: History): Event[] {
  const failed = new Set<string>()
  const probes = new Set<Run>()
  for (const run of runs) {
    const has = (is: Event['is'], name?: string): boolean => eventsOf(run, is, name).length > 0
    const isOpen = (name: string): boolean =>
      has('begin', name) && !has('resolved', name) && !has('rejected', name)
    const callsOthers = eventsOf(run, 'call').some(({ name }) => !failed.has(name))
    if ([...failed].some(isOpen) && !callsOthers && !has('returned') && !has('threw'))
      probes.add(run)
    if (has('threw')) for (const { name } of eventsOf(run, 'rejected')) failed.add(name)
  }
  return events.filter(({ run }) => !probes.has(run))
}

/** Each run gets a prefix of one sequence of ends. */
function checkOrder(history: History): void {
  // After a repeated failure, a replay outlasts a long await only for the winner of a race.
  if (partsIn(history.program.parts).some(part => /^late/.test(Object(part).awaits))) return
  const sequence: Event[] = []
  const counts = new Map<Run, number>()
  for (const event of decisiveEvents(history)) {
    if (event.is === 'threw' && history.program.onError === 'retry') {
      // The next attempt repeats failed steps. From the first one on, only the winners must stay.
      const failure = sequence.findIndex(({ name }) => history.firsts.has(`rejected ${name}`))
      if (failure >= 0) sequence.length = failure
    }
    if (!isLastingEnd(event)) continue
    const { run, name, text } = event
    const count = counts.get(run) ?? 0
    counts.set(run, count + 1)
    sequence[count] ??= event
    const first = sequence[count]
    const problem = `run ${run.number} got ${name} where run ${first.run.number} got ${first.name}`
    history.must('EXACT-1', first.name === name && first.text === text, problem)
  }
}

function mayFail(part: Part): boolean {
  return 'parts' in part ? part.is !== 'keep' && part.parts.some(mayFail) : !!Object(part).fails
}

/** A part whose value depends on no failure keeps it, also over the attempts of the job. */
function checkWinners(history: History): void {
  const events = decisiveEvents(history)
  for (const part of partsIn(history.program.parts)) {
    if (mayFail(part) && history.program.onError === 'retry') continue
    const ends = eventsOf({ events }, 'parts' in part ? 'joined' : 'resolved', part.name)
    const texts = [...new Set(ends.map(({ text }) => text))]
    history.must('EXACT-1', texts.length < 2, `${part.name} was ${texts.join(' and then ')}`)
  }
}

function forgottenSteps({ program }: History): Part[] {
  return partsIn(program.parts).flatMap(part => (part.is === 'forget' ? part.parts : []))
}

function checkForgotten(history: History, job: JobDetails): void {
  for (const { name } of job.state === 'completed' ? forgottenSteps(history) : []) {
    const isStored = job.steps?.some(step => step.name === name && step.value !== undefined)
    history.must('EXACT-9', !!isStored, `the job has completed without the result of ${name}`)
  }
}

/** A retry need not call a step that has followed a failure: it may belong to its `catch`. */
function isOptionalIn(retry: Run, history: History, name: string): boolean {
  if (retry.renames) return false
  return eventsOf(history, 'begin', name).some(
    ({ run, index }) =>
      history.program.onError === 'retry' &&
      run.attemptsMade < retry.attemptsMade &&
      eventsOf(run, 'rejected').some(each => each.index < index),
  )
}

/** No run gets past a step that was removed without being listed, and waiting uses no attempt. */
function checkRemovals(history: History): void {
  const behind = new Set<string>()
  for (const run of history.runs.filter(({ lacksSteps }) => lacksSteps)) {
    const isRequired = (event: Event): boolean =>
      isEnd(event) && changeOf(event.name) === 'unlisted' && !isOptionalIn(run, history, event.name)
    for (const { events } of history.runs.filter(({ number }) => number < run.number)) {
      const at = events.findIndex(isRequired)
      const later = at < 0 ? [] : eventsOf({ events: events.slice(at) }, 'resolved')
      for (const { name } of later) if (eventsOf(run, 'resolved', name).length > 0) behind.add(name)
    }
  }
  history.must('EXACT-2', behind.size === 0, `${[...behind]} ended without the unlisted step`)
  if (history.isInterrupted) return
  const throws = [...eventsOf(history, 'threw'), ...eventsOf(history, 'bug')]
  for (const { name } of forgottenSteps(history)) throws.push(...eventsOf(history, 'failed', name))
  for (const { number, attemptsMade } of history.runs) {
    const allowed = throws.filter(({ run }) => run.number < number).length
    history.must('EXACT-2', attemptsMade <= allowed, `run ${number} follows a used attempt`)
  }
}

function checkRunEnds(history: History): void {
  for (const run of history.runs) {
    const ends = [...eventsOf(run, 'runEnd'), ...eventsOf(run, 'killed')]
    history.must('EXACT-3', ends.length === 1, `run ${run.number} has ended ${ends.length} times`)
    const late = run.events.find(
      event => (isEnd(event) || event.is === 'call') && event.index > (ends[0]?.index ?? 0),
    )
    history.must('EXACT-3', !late, `${late?.is} ${late?.name} after the end of run ${run.number}`)
  }
}

const storedClasses: Record<ErrorKind, string> = {
  Declined: ' Declined',
  Expired: ' Declined Expired',
  Unlisted: '',
  RangeError: ' RangeError',
}

/** A step settles only with the stored copy of its own outcome. */
function checkCopies(history: History): void {
  for (const part of partsIn(history.program.parts)) {
    for (const { text = '' } of eventsOf(history, 'rejected', part.name)) {
      const isOwn = 'fails' in part && !!part.fails && text.includes(`${part.name} has failed`)
      history.must('EXACT-3', isOwn, `${part.name} has rejected with: ${text}`)
      if (part.is !== 'run') continue
      const isCopy = text.endsWith(`failed 402${storedClasses[part.error ?? 'Declined']}`)
      history.must('EXACT-4', isCopy, `the ${part.error} of ${part.name} came as: ${text}`)
    }
    for (const { text = '' } of part.is === 'run' ? eventsOf(history, 'resolved', part.name) : []) {
      history.must('EXACT-4', text.startsWith('Date'), `the Date of ${part.name} came as ${text}`)
    }
  }
}

function checkCalls(history: History): void {
  const [undo] = eventsOf(history, 'undo')
  history.must('STEP-2', !history.hasRehearsedCall, 'a rehearsal has called a function')
  for (const { name, index, run } of eventsOf(history, 'call')) {
    const follows = (event: Event | undefined): boolean => index > (event?.index ?? index)
    const [done] = eventsOf(history, history.isInterrupted ? 'resolved' : 'done', name)
    history.must('STEP-2', !follows(done), `${name} has run again`)
    history.must('STEP-3', !follows(eventsOf(run, 'aborted')[0]), `${name} began after the abort`)
    history.must('STEP-20', !follows(undo), `${name} has run after an undo`)
  }
}

function checkUndos(history: History, job: JobDetails): void {
  const must = history.must.bind(history, 'STEP-20')
  const undone = [...new Set(eventsOf(history, 'undo').map(({ name }) => name))]
  must(job.undo?.state !== 'failed', `the undo has failed: ${JSON.stringify(job.undo)}`)
  must(job.state !== 'completed' || undone.length === 0, 'a completed job was undone')
  const isCalm = !history.isInterrupted && eventsOf(history, 'aborted').length === 0
  for (const part of job.state === 'completed' ? [] : partsIn(history.program.parts)) {
    if (part.is !== 'run' || part.undo === undefined) continue
    const { name } = part
    const failures = eventsOf(history, 'failed', name)
    const effects = eventsOf(history, 'done', name)
    if (part.undo === 'undoOnError') effects.push(...failures)
    const undos = eventsOf(history, 'undo', name)
    must(effects.length === 0 || undos.length > 0, `${name} was not undone`)
    if (!history.isInterrupted) {
      must(undos.length < 2, `${name} was undone twice`)
      const isEarly = effects.some(({ index }) => index > (undos[0]?.index ?? 0))
      must(!isEarly, `${name} was undone before its effect`)
    }
    const hasOnlyFailed = isCalm && effects.length === 0 && failures.length > 0
    must(!hasOnlyFailed || undos.length === 0, `${name} was undone without an effect`)
    const [result] = eventsOf(history, 'resolved', name)
    for (const { text } of result === undefined ? [] : undos) {
      history.must('EXACT-4', text === result?.text, `the undo of ${name} got ${text}`)
    }
  }
  const ended = [...new Set(eventsOf(history, 'resolved').map(({ name }) => name))]
  const expected = ended.filter(name => undone.includes(name)).reverse()
  must(`${undone.filter(name => ended.includes(name))}` === `${expected}`, `undone: ${undone}`)
}

/** A value is in the output as often as one run writes it, and no write fails the job. */
function checkOutput(history: History, job: JobDetails, output: readonly unknown[]): void {
  const must = history.must.bind(history, 'EXACT-5')
  const steps = partsIn(history.program.parts).flatMap(part => ('parts' in part ? [] : [part]))
  for (const { name } of steps.filter(({ writes }) => writes !== undefined)) {
    const most = Math.max(...history.runs.map(run => eventsOf(run, 'write', name).length))
    const times = output.filter(value => value === name).length
    must(times <= most, `the output has the value of ${name} ${times} times`)
    const last = job.state === 'completed' ? eventsOf(history, 'returned').at(-1) : undefined
    const written = last && eventsOf(last.run, 'write', name).filter(e => e.index < last.index)
    must(times >= (written?.length ?? 0), `the output lacks the value of ${name}`)
  }
  must(!job.error?.includes('job.write'), `a write has failed the job: ${job.error}`)
}

/** Compares the job's end with a run in memory, where steps are promises and nothing else. */
async function checkResult(history: History, job: JobDetails): Promise<void> {
  const last = history.events.findLast(({ is }) => is === 'returned' || is === 'threw')
  if (job.state === 'cancelled') return
  history.must('EXACT-6', last !== undefined, `the job has died of: ${job.error}`)
  const open = new Map<string, PromiseWithResolvers<unknown>>()
  const begin = (name: string) => open.set(name, Promise.withResolvers()).get(name)?.promise
  const waits = { sleep: begin, waitForEvent: begin, waitForAnyEvent: begin, invoke: begin }
  const withLimit = (_: unknown, work: () => unknown) => work()
  const nothing = async (): Promise<void> => {}
  let outcome = 'unfinished'
  interpret(history.program, {
    ...{ note: nothing, pause: nothing, sleep: nothing, write: nothing },
    step: { ...waits, run: begin, withLimit } as unknown as Steps,
    classes: errorClasses(),
    limit: async task => await task(),
    has: () => false,
    calls: () => 0,
  })
    .then(String, () => 'dead')
    .then(text => {
      outcome = text
    })
  await nodeClock.sleep(0)
  for (const { is, name, value } of last?.run.events.filter(isLastingEnd) ?? []) {
    history.must('STEP-1', open.has(name), `in memory ${name} does not begin`)
    open.get(name)?.[is === 'resolved' ? 'resolve' : 'reject'](value)
    await nodeClock.sleep(0)
  }
  const actual = job.state === 'dead' ? 'dead' : `${job.result}`
  history.must('STEP-1', outcome === actual, `the job ends with ${actual}; in memory: ${outcome}`)
}
