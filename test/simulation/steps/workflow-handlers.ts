// Generates workflows from the uses of all members, and runs them as handlers.

import { present, type Random } from '@klamm/base'
import { type JobHandler, UnrecoverableError } from '@klamm/client'
import { type Member, type Scene, type Shared, uses } from './member-uses.ts'
import { Part, Workflow } from './workflow.ts'

const members = Object.keys(uses) as Member[]
/** These matter most beside each other, and when they occur twice in a job. */
const frequent: Member[] = [
  ...(['job.write', 'job.write', 'job.log', 'limiter', 'job.updateProgress', 'step.run'] as const),
  ...(['step.invoke', 'step.waitForEvent', 'run.undo', 'wait.event', 'compensation'] as const),
]

/** Together they use every member. */
export function workflowsOf(random: Random, count: number): Workflow[] {
  const shuffled = (list: readonly Member[]): Member[] =>
    list
      .map(member => ({ member, rank: random.float() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ member }) => member)
  const all = shuffled(members)
  return Array.from({ length: count }, (_, index) => {
    const more = [frequent, frequent, frequent, frequent, members].map(list => random.pick(list))
    const own = shuffled([...all.filter((_, i) => i % count === index), ...more])
    const parts = [...own, 'step.sleep'].map((each, i) => new Part(i, each, random.below(60)))
    return new Workflow(index, parts)
  })
}

/** For one process, which has its own limiter and its own class of errors. */
export function workflowHandler(workflows: readonly Workflow[], shared: Shared): JobHandler {
  const { clock } = shared
  return async ({ ...job }, { ...context }) => {
    const workflow = present(workflows[(job.data as { index: number }).index], 'a known job')
    const { step, signal } = context
    const own = { state: undefined, messages: [] }
    let isOver = false
    const isLive = (): boolean => !isOver && !signal.aborted
    const sceneOf = (part: Part): Scene => {
      const named = (what: string): string => `${part.name} ${what}`.trim()
      const run: Scene['run'] = async (what, work, options = {}) => {
        const checked: NonNullable<typeof work> = async given => {
          workflow.must('STEP-2', !part.got.has(what), `the step ${named(what)} has run again`)
          const value = await work?.(given)
          await clock.sleep(part.variant)
          return value
        }
        const value = await step.run(named(what), checked, options)
        if (isLive()) part.got.add(what)
        return value
      }
      const sees: Scene['sees'] = (invariant, actual, expected) => {
        if (isLive()) workflow.same(invariant, `${part.member} in ${part.name}`, actual, expected)
      }
      return { ...shared, workflow, part, job, context, step, own, named, run, sees }
    }
    try {
      for (const [i, part] of workflow.parts.entries()) {
        const scene = sceneOf(part)
        await scene.run('')
        if (part.variant % 5 < 2) await step.sleep(scene.named('pause'), 200)
        if (!workflow.parts[i + 1]?.got.has('')) part.freshRuns += 1
        await uses[part.member as Member](scene)
      }
      return own
    } catch (error) {
      workflow.history.push('failure')
      throw error
    } finally {
      isOver = true
    }
  }
}

/** A child does its work, waits for long enough to be cancelled, and may die once. */
export function childHandler(workflows: readonly Workflow[]): JobHandler<[number, number]> {
  return async ({ id, data: [index, partIndex] }, { step }) => {
    const workflow = present(workflows[index], 'a known job')
    const part = present(workflow.parts[partIndex], 'a known part')
    await step.run('work', () => void part.children.add(id))
    const isOnce = part.children.size <= 1 + part.repeats
    workflow.must('STEP-21', isOnce, `the child of ${part.name} has run again`)
    await step.sleep('nap', 3_000)
    if (part.variant % 3 > 0 && part.failsNow('child'))
      throw Object.assign(new UnrecoverableError('no ink'), { code: 'NO_INK' })
    return part.name
  }
}
