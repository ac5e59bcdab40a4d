/**
 * Whether the `error` event of a Piscina pool only reports the result of a task that was aborted
 * while that result was on its way. Piscina gives this error no code.
 */
export function isLateResult(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('Unexpected message from Worker')
}
