// What the application has passed to `readyAfter`, and whether that keeps its instance unready.

import type { Clock, Logger } from '@klamm/base/env'

const warnEveryMs = 30_000

export class ApplicationStart {
  readonly #clock: Clock
  readonly #log: Logger
  #pending = 0
  /** It lasts, because a later call may start another part of the application. */
  #failure: string | undefined

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
  }

  /** Why the instance is not ready. */
  get problem(): string | undefined {
    return this.#failure ?? (this.#pending > 0 ? 'the application is still starting' : undefined)
  }

  async run<T>(start: () => T | PromiseLike<T>): Promise<T> {
    const warn = (): void => {
      this.#log.warn('this instance is not ready, because the function of readyAfter still runs')
      timer = this.#clock.setTimer(warnEveryMs, warn)
    }
    let timer = this.#clock.setTimer(warnEveryMs, warn)
    this.#pending += 1
    try {
      return await start()
    } catch (error) {
      const problem = 'the application has failed to start'
      this.#failure ??= error instanceof Error ? `${problem}: ${error.message}` : problem
      this.#log.error(`${problem}, so this instance will not become ready`, { error })
      throw error
    } finally {
      this.#pending -= 1
      timer.cancel()
    }
  }
}
