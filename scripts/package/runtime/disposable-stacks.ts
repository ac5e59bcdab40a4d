// `DisposableStack` and `AsyncDisposableStack` for Node 20 and 22. The build substitutes these for
// the globals. They are written with `using`, which the build compiles, so that the order of
// disposal and the handling of errors are the language's.

abstract class Stack<Resource> {
  #resources: Resource[] | undefined = []

  get disposed(): boolean {
    return this.#resources === undefined
  }

  use<T extends Resource | null | undefined>(value: T): T {
    const resources = this.#open()
    if (value !== null && value !== undefined) resources.push(value)
    return value
  }

  protected moveTo<Other extends Stack<Resource>>(other: Other): Other {
    other.#resources = this.#open()
    this.#resources = undefined
    return other
  }

  /** Empties the stack. Returns its resources, the first one last. */
  protected take(): Resource[] {
    const resources = this.#resources ?? []
    this.#resources = undefined
    return resources.reverse()
  }

  #open(): Resource[] {
    if (this.#resources === undefined) throw new ReferenceError('the stack is already disposed')
    return this.#resources
  }
}

export class SyncStack extends Stack<Disposable> {
  adopt<T>(value: T, onDispose: (value: T) => void): T {
    this.defer(() => onDispose(value))
    return value
  }

  defer(onDispose: () => void): void {
    this.use({ [Symbol.dispose]: () => onDispose() })
  }

  move(): SyncStack {
    return this.moveTo(new SyncStack())
  }

  dispose(): void {
    disposeAll(this.take())
  }

  [Symbol.dispose](): void {
    this.dispose()
  }
}

export class AsyncStack extends Stack<AsyncDisposable | Disposable> {
  adopt<T>(value: T, onDispose: (value: T) => PromiseLike<void> | void): T {
    this.defer(() => onDispose(value))
    return value
  }

  defer(onDispose: () => PromiseLike<void> | void): void {
    this.use({ [Symbol.asyncDispose]: async () => await onDispose() })
  }

  move(): AsyncStack {
    return this.moveTo(new AsyncStack())
  }

  disposeAsync(): Promise<void> {
    return disposeAllAsync(this.take())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.disposeAsync()
  }
}

function disposeAll(resources: Disposable[]): void {
  using _first = resources.pop()
  if (resources.length > 0) disposeAll(resources)
}

async function disposeAllAsync(resources: (AsyncDisposable | Disposable)[]): Promise<void> {
  await using _first = resources.pop()
  if (resources.length > 0) await disposeAllAsync(resources)
}
