// The validations of one attempt: those that its job has stored, and the new ones. They have the
// format of a step's value, so the queue's serializer protects them too.

import type { ClaimedJob, JobOperation } from '@klamm/protocol/jobs'
import type { KeptValidation, Validations } from '../definitions/definitions.ts'
import { base64Of, bytesOf } from '../store/job-format.ts'
import type { StepFormat } from '../store/step-format.ts'

export class JobValidations implements Validations {
  readonly stored: readonly KeptValidation[]
  readonly save: Validations['save']
  readonly #format: StepFormat
  readonly #job: ClaimedJob
  readonly #unsent: (() => KeptValidation)[] = []
  #index = 0

  constructor(format: StepFormat, job: ClaimedJob, save: Validations['save']) {
    this.save = save
    this.#format = format
    this.#job = job
    this.stored = mapOrSkip(
      job.validations ?? [],
      value => format.decode(bytesOf(value), job.id) as KeptValidation,
    )
  }

  add(validation: () => KeptValidation): void {
    this.#unsent.push(validation)
  }

  take(): JobOperation<'keepValidation'>[] {
    const { id, claim } = this.#job
    return mapOrSkip(this.#unsent.splice(0), validation => {
      const value = base64Of(this.#format.encode(validation(), id))
      return { op: 'keepValidation', claim, index: this.#index++, value }
    })
  }
}

/** A validation that is too large, or that the serializer refuses, must not fail its job. */
function mapOrSkip<From, To>(items: readonly From[], map: (item: From) => To): To[] {
  return items.flatMap(item => {
    try {
      return [map(item)]
    } catch {
      return []
    }
  })
}
