// The stored steps of a job. New ends are passed on in the order of their numbers.

import type { JobStep } from '@klamm/protocol/jobs'
import { whenPrepared } from '../../backend/preparing.ts'
import { lockLostError } from '../../errors/errors.ts'
import { asError } from '../../errors/thrown.ts'
import { lastEndOf } from '../core/step-replay.ts'
import type { StepClaim } from './step-claim.ts'

export class StepEnds {
  readonly #claim: StepClaim
  readonly #onEnd: (step: JobStep) => void
  /** The current step of each name, and the failures that have left their names free. */
  readonly #steps = new Map<string, JobStep>()
  readonly #failures: JobStep[] = []
  /** The `order` of the last end that was passed on, and the ends that have come too early. */
  #lastEnd: number
  readonly #early = new Map<number, JobStep>()
  /** The highest `order` that the store is known to have. */
  #storedEnd = 0
  #isReading = false

  constructor(claim: StepClaim, onEnd: (step: JobStep) => void) {
    this.#claim = claim
    this.#onEnd = onEnd
    this.#lastEnd = claim.held.job.stepEnds ?? 0
    for (const step of claim.held.job.steps ?? []) this.#keep(step)
  }

  get nextOrder(): number {
    return this.#lastEnd + 1
  }

  get valuesLength(): number {
    return [...this.#steps.values()].reduce((sum, { value = '' }) => sum + value.length, 0)
  }

  get withoutValues(): JobStep[] {
    return [...this.#failures, ...this.#steps.values()].map(withoutValue)
  }

  /** The step that has ended last, apart from failures. */
  get last(): JobStep | undefined {
    return lastEndOf(this.#steps.values())
  }

  get(name: string): JobStep | undefined {
    return this.#steps.get(name)
  }

  add(step: JobStep): void {
    const { order = 0 } = step
    if (order > this.#lastEnd + 1) this.#early.set(order, step)
    let next = order === this.#lastEnd + 1 ? step : undefined
    for (; next !== undefined; next = this.#early.get(this.#lastEnd + 1)) {
      this.#early.delete(++this.#lastEnd)
      this.#keep(next)
      this.#onEnd(withoutValue(next))
    }
    this.catchUp(order)
  }

  #keep(step: JobStep): void {
    if (step.failedAt === undefined) this.#steps.set(step.name, step)
    else {
      this.#failures.push(step)
      if (this.#steps.get(step.name)?.order === undefined && this.#claim.begun.has(step.name)) {
        this.#steps.delete(step.name)
      }
    }
  }

  /** Reads the ends that others have caused, if the store has some that have not been passed on. */
  catchUp(storedEnd: number): void {
    this.#storedEnd = Math.max(this.#storedEnd, storedEnd)
    if (this.#storedEnd <= this.#lastEnd || this.#isReading || this.#claim.isClosed) return
    const { job, session } = this.#claim.held
    const read = async (): Promise<void> => {
      const query = { op: 'steps', claim: job.claim, after: this.#lastEnd } as const
      const steps = await this.#claim.store.leaders.query(session.partition, query)
      if (steps === null) throw lockLostError(job.id, 'its steps could not be read')
      const { context, format } = this.#claim.store
      const prepare = () => format.steps.prepareDecoding(steps.map(withoutValue))
      if (format.steps.prepares) await whenPrepared(context, prepare, { signal: this.#claim.ended })
      for (const step of steps) this.add(format.steps.withThrown(step, job.id))
      this.#isReading = false
      this.catchUp(0)
    }
    this.#isReading = true
    read().catch((error: unknown) => this.#claim.run?.fail(asError(error)))
  }
}

function withoutValue(step: JobStep): JobStep {
  return step.value === undefined ? step : { ...step, value: undefined }
}
