// `Promise.withResolvers` and `Promise.try` for Node 20 and 22. The build substitutes these for the
// globals, so the application's `Promise` stays unchanged.

export function withResolvers<T>(): PromiseWithResolvers<T> {
  let resolve!: PromiseWithResolvers<T>['resolve']
  let reject!: PromiseWithResolvers<T>['reject']
  const promise = new Promise<T>((onValue, onError) => {
    resolve = onValue
    reject = onError
  })
  return { promise, resolve, reject }
}

export function promiseTry<T, Args extends unknown[]>(
  work: (...args: Args) => T | PromiseLike<T>,
  ...args: Args
): Promise<T> {
  return new Promise(resolve => resolve(work(...args)))
}
