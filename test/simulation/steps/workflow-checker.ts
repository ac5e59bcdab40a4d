// Compares what an operator sees of a generated workflow with the record of its handler.

import type { JobDetails, OutputEntry, Queue } from '@klamm/client'
import { words } from './member-uses.ts'
import type { Workflow } from './workflow.ts'

export async function checkProgress(queue: Queue, workflow: Workflow): Promise<JobDetails> {
  const { parts } = workflow
  const reported = parts.findLastIndex(
    ({ member }, i) => member === 'job.updateProgress' && parts[i + 1]?.got.has(''),
  )
  const job = (await queue.getJob(workflow.id)) as JobDetails
  const progress = (job.progress as number | undefined) ?? -1
  workflow.must('OUT-4', progress >= reported, `progress ${reported} has fallen to ${progress}`)
  return job
}

/** Reads the job, and checks what must hold between the operator's actions. */
export async function inspect(queue: Queue, workflow: Workflow): Promise<JobDetails> {
  const job = await checkProgress(queue, workflow)
  for (const { name, freshRuns } of workflow.partsOf('job.log')) {
    const times = job.log.filter(({ text }) => text === name).length
    const isRight = times <= freshRuns && (times > 0 || job.state !== 'completed')
    workflow.must('OUT-4', isRight, `the log has the line of ${name} ${times} times`)
  }
  if (job.finishedAt === undefined || job.undo?.state === 'failed') return job
  const undoable = ['run.undo', 'run.undoOnError'].flatMap(use => workflow.partsOf(use))
  for (const { name, isHeld } of undoable) {
    const what = `the effect of ${name} in a ${job.state} job`
    workflow.same('STEP-20', what, isHeld, job.state === 'completed')
  }
  return job
}

export async function checkCompleted(queue: Queue, ends: Queue, workflow: Workflow): Promise<void> {
  const { state, result, key, error, waitsFor } = await inspect(queue, workflow)
  const invariant = state === 'active' ? 'STEP-7' : state === 'suspended' ? 'STEP-6' : 'STEP-21'
  const problem = `the job stays ${state}: ${waitsFor?.map(({ name }) => name) ?? error}`
  workflow.must(invariant, state === 'completed', problem)
  if (state !== 'completed') return
  const own = result as { state?: unknown; messages: unknown }
  workflow.same('STEP-6', 'the list of messages', own.messages, workflow.messages)
  if (key !== undefined) workflow.same('STATE-1', 'the state', await queue.getState(key), own.state)

  const { jobs } = await ends.getJobs({ name: `${workflow.index}`, order: 'oldest' })
  const [enqueued, calls] = [jobs.map(job => job.data), workflow.partsOf('enqueue')]
  workflow.same('STATE-1', 'the enqueued jobs', `${enqueued}`, `${calls.map(part => part.name)}`)

  let valid: OutputEntry[] = []
  const onVoid = (isVoid: (entry: OutputEntry) => boolean): void => {
    valid = valid.filter(entry => !isVoid(entry))
  }
  for await (const entry of queue.output(workflow.id, { follow: false, onVoid })) valid.push(entry)
  const written = workflow.partsOf('job.write').flatMap(() => words)
  workflow.same('OUT-3', 'the output', `${valid.map(({ value }) => value)}`, `${written}`)
}
