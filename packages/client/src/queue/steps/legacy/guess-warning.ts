// Reports that a guess has decided something for a job. Job threads import this file.

import { warnOnce } from '../../../warn-once.ts'

export const exactAdvice = "with the option replay: 'exact', the worker does not guess"

export function warnOfGuess(guess: string): void {
  warnOnce('KLAMM_STEP_GUESS', `a worker has guessed that ${guess}; ${exactAdvice}`)
}
