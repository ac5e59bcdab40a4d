// Serves the calls that a handler in a thread makes on its `job` and `step` objects.

import { AsyncResource } from 'node:async_hooks'
import type { ThreadLink } from '../../definitions/definitions.ts'
import { errorFields, errorWith } from '../../errors/thrown.ts'
import { restoreBuffers, withBuffers } from '../copyable.ts'
import type { JobRun } from '../job-run.ts'
import type { ThreadCall, ThreadMethods, ToThread } from './job-thread.ts'

export class ThreadCalls {
  readonly #post: (message: ToThread) => void
  readonly #methods: ThreadMethods
  /** Has the trace context of the attempt. */
  readonly #scope = new AsyncResource('KlammThreadCalls')
  /** The steps whose function is running in the thread. */
  readonly #spans = new Map<string, PromiseWithResolvers<void>>()

  constructor(run: JobRun<unknown, unknown>, post: (message: ToThread) => void, link?: ThreadLink) {
    const { updateProgress, log, write, dependencies } = run.steps.methods ?? run.job
    this.#post = post
    this.#methods = {
      updateProgress,
      log,
      write,
      async dependencies() {
        const all = await dependencies()
        if (link === undefined) return all
        for (const each of Object.values(all))
          Object.assign(each, { result: link.toThread(each.result) })
        return all
      },
      abort: error => run.abort('failed', errorWith(error)),
      postpone: (error, delayMs) => run.release(errorWith(error), delayMs),
      keepValidation: validation => run.validations?.add(() => validation),
      saveValidations: async () => await run.validations?.save(),
      begin: request => run.steps.begin(request),
      prepare: name => run.steps.prepare(name),
      save: (name, saved) =>
        run.steps.save(name, typeof saved === 'string' ? JSON.parse(saved) : restoreBuffers(saved)),
      fail: (name, failure) => run.steps.fail(name, failure),
      read: (name, queue) =>
        run.steps.read(name, queue).then(value => (queue ? { value } : withBuffers(value))),
      registerUndo: name => run.steps.registerUndo(name),
      endUndo: name => run.steps.endUndo(name),
      watch: () => run.steps.watch(),
      rerun: (patienceMs, overtaking) => run.steps.rerun(patienceMs, overtaking),
      release: () => run.steps.release(),
      hold: hold => run.steps.hold(hold),
      extendTimeout: ms => run.steps.extendTimeout(ms),
      setUnreached: step => run.steps.setUnreached(step),
      savePatch: marker => run.steps.savePatch(marker),
      halt: message => run.steps.halt(message),
      judge: verdict => run.steps.judge(verdict),
      enter: name => {
        const span = Promise.withResolvers<void>()
        this.#spans.set(name, span)
        run.steps.trace(name, () => span.promise).catch(() => {}) // The step has the error.
      },
      leave: (name, error) => {
        const span = this.#spans.get(name)
        this.#spans.delete(name)
        if (error === undefined) span?.resolve()
        else span?.reject(errorWith(error))
      },
    }
  }

  answer({ id, method, args }: ThreadCall): void {
    const call = async (): Promise<void> => {
      const value: unknown = await Reflect.apply(this.#methods[method], undefined, args)
      this.#post({ type: 'answer', id, value })
    }
    this.#scope
      .runInAsyncScope(call)
      .catch((error: unknown) => this.#post({ type: 'answer', id, error: errorFields(error) }))
  }

  close(): void {
    for (const span of this.#spans.values()) span.reject(new Error('the thread has ended'))
  }
}
