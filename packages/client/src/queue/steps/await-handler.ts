// Awaits a handler in a named function, which marks its end in asynchronous stack traces.

/** Like `then`, for the promise of a handler. */
export async function awaitJobHandler<T>(
  handled: T | PromiseLike<T>,
  onReturn: (result: T) => unknown,
  onThrow: (error: unknown) => unknown,
): Promise<void> {
  let result: T
  try {
    result = await handled
  } catch (error) {
    return void onThrow(error)
  }
  onReturn(result)
}
