// Bugs that break a rule of the replay. Each must be found by the invariant of its rule.

import { JobReports } from '../../../packages/client/src/queue/output/job-reports.ts'
import { OutputReplay } from '../../../packages/client/src/queue/output/output-replay.ts'
import { RetryOrder } from '../../../packages/client/src/queue/steps/core/retry-order.ts'
import { RunMachine } from '../../../packages/client/src/queue/steps/core/run-machine.ts'
import { StepReplay } from '../../../packages/client/src/queue/steps/core/step-replay.ts'
import { HandlerSteps } from '../../../packages/client/src/queue/steps/handler-steps.ts'
import { JobSteps } from '../../../packages/client/src/queue/steps/job-steps.ts'
import { ReportPlaces } from '../../../packages/client/src/queue/steps/report-places.ts'
import { StepCall } from '../../../packages/client/src/queue/steps/step-call.ts'
import { UnawaitedSteps } from '../../../packages/client/src/queue/steps/unawaited-steps.ts'
import { programsOf, simulateDirectRaces } from '../steps/exact/direct-races.ts'
import {
  type Edit,
  edits,
  type Family,
  type Scenario,
  scenarioOf,
  scenarioOfFamily,
  scenarioWith,
} from '../steps/exact/scenario.ts'
import { simulateExact } from '../steps/exact/simulation.ts'
import { type Mutation, method, type Undo, violationOf } from './mutation.ts'

function smallScenario(kind: Edit | Family | undefined, seed: number): Scenario {
  const edit = edits.find(each => each === kind)
  if (edit !== undefined) return scenarioWith(edit, seed, 10)
  if (kind !== undefined) return scenarioOfFamily(kind as Family, seed, 10)
  const { programs, ...rest } = scenarioOf(seed)
  return { ...rest, programs: programs.slice(0, 10), longestMs: 20_000 }
}

function bug(
  name: string,
  invariant: string,
  what: string,
  apply: () => Undo,
  kind?: Edit | Family,
): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const failure = await simulateExact(smallScenario(kind, seed)).then(
      () => undefined,
      violationOf,
    )
    return failure?.message.startsWith(invariant) ? failure : undefined
  }
  return { name: `step-exact-${name}`, what, apply, hunt }
}

/** A replay does not wait for the stored steps with such names. */
function ignoring(names: RegExp): () => Undo {
  return () =>
    method(JobSteps.prototype, 'open', original => {
      return function (onEnd) {
        const history = original.call(this, onEnd)
        return { ...history, removedSteps: [...(history.removedSteps ?? []), names] }
      }
    })
}

export const exactStepMutations: readonly Mutation[] = [
  bug('overtakes', 'EXACT-1', 'an end overtakes a step behind a slow await', ignoring(/^s\d/)),
  bug('skips-unlisted', 'EXACT-2', 'a removed step need not be listed', ignoring(/^unlisted/)),
  bug('rejects-dropped', 'EXACT-3', 'the waits of a suspended run reject', () =>
    method(HandlerSteps.prototype, 'suspend', original => {
      return function () {
        original.call(this)
        for (const call of this.machine.waiting) call.refuse(new Error('suspended'))
      }
    }),
  ),
  bug('throws-original', 'EXACT-4', 'the first run gets the error itself, not its copy', () =>
    method(StepCall.prototype, 'reject', original => {
      return function (error) {
        original.call(this, this.failure?.thrown ?? error)
      }
    }),
  ),
  bug('repeats-output', 'EXACT-5', 'a replay takes its output outside steps for new', () => {
    let position = 1_000
    return method(ReportPlaces.prototype, 'report', original => {
      return function (place, send) {
        const asNew = { position: ++position, isBehind: false, mayBeBehind: false }
        return original.call(this, place, given => send({ ...given, ...asNew }))
      }
    })
  }),
  bug('sleeps-on', 'EXACT-6', 'a handler that was only slow does not wake its job', () =>
    method(RunMachine.prototype, 'continued', () => () => false),
  ),
  bug(
    'dies-in-replay',
    'EXACT-7',
    'a failed replay ends its job',
    () => method(JobSteps.prototype, 'holdFor', () => () => undefined),
    'bug',
  ),
  bug(
    'forgets-patch',
    'EXACT-8',
    'a job does not store its new branch',
    () => method(JobSteps.prototype, 'savePatch', () => async () => {}),
    'patch',
  ),
  bug(
    'repeats-renamed',
    'EXACT-2',
    'a replay does not wait for a step that may be renamed',
    () =>
      method(RunMachine.prototype, 'timedOut', original => {
        return function () {
          const hold = original.call(this)
          if (Object(hold).newStep === undefined) return hold
          this.replay.stopExpecting([this.replay.missing ?? []].flat())
          return 'skipped'
        }
      }),
    'rename',
  ),
  bug('drops-loose-output', 'EXACT-5', 'a value that is written beside a step is lost', () =>
    method(JobReports.prototype, 'write', original => {
      return function (value, place) {
        return place?.isLoose ? undefined : original.call(this, value, place)
      }
    }),
  ),
  bug(
    'pairs-new-output',
    'EXACT-5',
    "a replay takes a branch's new value for the changed form of a late one",
    () => method(OutputReplay.prototype, 'endNewTurn', () => OutputReplay.prototype.endTurn),
    'output in parallel branches',
  ),
  bug(
    'races-anew',
    'EXACT-1',
    'a retry decides the races after a failure anew',
    () => method(RetryOrder.prototype, 'holderOf', () => () => undefined),
    'races',
  ),
  bug(
    'trusts-any-order',
    'EXACT-1',
    'an end overtakes a winner that is over 30 s late, without a trial',
    () => method(RetryOrder.prototype, 'doubtAbout', () => () => undefined),
    'late winners',
  ),
  {
    name: 'step-exact-keeps-early-end',
    what: 'an end that has overtaken a late step wins the race against it',
    apply: () => method(StepReplay.prototype, 'withholds', () => () => false),
    hunt: seed => simulateDirectRaces(programsOf(seed, 12)).then(() => undefined, violationOf),
  },
  bug(
    'ignores-unawaited',
    'EXACT-9',
    'a job completes although a step without await has failed',
    () => method(UnawaitedSteps.prototype, 'outcome', () => () => undefined),
    'forgotten awaits',
  ),
]
