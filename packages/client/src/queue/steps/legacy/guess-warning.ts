// Reports that a guess has decided something for a job. Job threads import this file.

export const exactAdvice = "with the option replay: 'exact', the worker does not guess"

let hasWarned = false

/** Once per thread. */
export function warnOfGuess(guess: string): void {
  if (hasWarned) return
  hasWarned = true
  process.emitWarning(`a worker has guessed that ${guess}; ${exactAdvice}`, {
    code: 'KLAMM_STEP_GUESS',
  })
}
