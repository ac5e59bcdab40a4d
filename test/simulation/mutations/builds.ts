// Bugs by which a deploy or a rollback loses work, or by which its check misses that.

import { PassingOver } from '../../../packages/broker/src/jobs/rules/passing-over.ts'
import { DryRuns } from '../../../packages/client/src/deploy-check/dry-runs.ts'
import { waitForSchema } from '../../../packages/client/src/queue/definitions/definitions.ts'
import { Declaring } from '../../../packages/client/src/queue/setup/declaring.ts'
import { JobSteps } from '../../../packages/client/src/queue/steps/job-steps.ts'
import { Worker } from '../../../packages/client/src/queue/working/worker.ts'
import { simulateForecasts } from '../builds/forecasts.ts'
import { simulateBuilds } from '../builds/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(name: string, what: string, symptom: RegExp, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateBuilds(seed)
    return failure instanceof Violation && symptom.test(failure.message) ? failure : undefined
  }
  return { name: `builds-${name}`, what, apply, hunt }
}

export const buildMutations: readonly Mutation[] = [
  bug('forgets-events', 'an event without a handler is skipped', /the event .* has not run/, () =>
    method(PassingOver.prototype, 'passed', () => () => {}),
  ),
  bug('api-decides', 'an API of another build replaces the schedulers', /schedulers|the tick/, () =>
    method(
      Declaring.prototype,
      'onWorker',
      original =>
        function () {
          return original.call(this, false)
        },
    ),
  ),
  bug(
    'first-schema-decides',
    'a value that one build rejects is a dead letter',
    /is invalid|the event/,
    () => method(Worker.prototype, waitForSchema, () => () => {}),
  ),
  bug('replay-kills', 'a bug in a replay ends a paid order', /undone/, () =>
    method(JobSteps.prototype, 'holdFor', () => () => undefined),
  ),
  {
    name: 'builds-check-ignores-steps',
    what: 'checkDeploy validates the data of a job, but does not replay its steps',
    apply: () =>
      method(
        DryRuns.prototype,
        'forecast',
        original =>
          function (stored) {
            const job = { ...stored.job, steps: undefined, undo: undefined, replay: undefined }
            return original.call(this, { ...stored, job })
          },
      ),
    hunt: seed =>
      simulateForecasts(seed).then(
        () => undefined,
        error => (error instanceof Violation ? error : undefined),
      ),
  },
]
