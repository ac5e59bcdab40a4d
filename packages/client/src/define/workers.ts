// The methods of a definition that start workers.

import { exiting } from '../diagnostics.ts'
import { invalid } from '../errors.ts'
import type { Kafka } from '../kafka.ts'
import {
  failureLink,
  handleOnly,
  threadLink,
  waitForSchema,
  whenLoaded,
} from '../queue/definitions/definitions.ts'
import { hasCode } from '../queue/errors/errors.ts'
import { checkCall, checkNames } from '../queue/options/options.ts'
import {
  idleWorkerOptionNames,
  type ReplayLink,
  replayLink,
  withErrors,
} from '../queue/options/replay-options.ts'
import type { Queue } from '../queue/queue.ts'
import type { WithDurations } from '../queue/types/duration-types.ts'
import type { ReplayOptions } from '../queue/types/replay-types.ts'
import type { BatchWorkerOptions, WorkerOptions } from '../queue/types/types.ts'
import type { Worker } from '../queue/working/worker.ts'
import { batchHandlerOf } from './batches.ts'
import type { QueueCode } from './deploy-link.ts'
import { handlerOfAll } from './handlers.ts'
import type { JobKind } from './job-kind.ts'
import { failureLinkOf } from './on-failure.ts'
import { type Client, type Opener, replaceWorker } from './opening.ts'
import { stepValues } from './replay.ts'
import { inThread, threadLinkOf } from './threads.ts'
import type { AnyDefinition, FailedJob, FailureHandler } from './types.ts'

type Use = { readonly use?: unknown }
type Errors = Pick<ReplayOptions, 'errors'>

export const optionNames = [
  'concurrency',
  'timeout',
  'name',
  'stopBetweenSteps',
  ...idleWorkerOptionNames,
  'completionDelay',
  'use',
]

export function workersOf(
  code: Omit<QueueCode, 'hasOnFailure'>,
  client: () => Promise<Client>,
  openerOf: () => Opener,
  onFailure: FailureHandler<FailedJob> | undefined,
): Pick<AnyDefinition, 'worker' | 'batchWorker' | 'threadHandler'> {
  const { target, kinds, values, schemaWaitMs } = code
  const [{ name }, definedErrors] = [target, code.replay.errors]
  const call = onFailure && failureLinkOf(onFailure, kinds, schemaWaitMs !== undefined)
  const failures = (errors?: Errors['errors']) => ({
    [failureLink]: call && { call, errors: withErrors(definedErrors, errors) },
  })
  const link = replayLinkOf(kinds)
  const started = async (
    options: Pick<WorkerOptions, 'name'>,
    start: (queue: Queue) => Worker,
  ): Promise<Worker> => {
    const opener = openerOf()
    const { closeCount } = opener
    const kafka = await client()
    const shared =
      opener.closeCount === closeCount && (await unlessExiting(opener.openForWorker(kafka), client))
    if (!shared || opener.closeCount !== closeCount) {
      // The caller gets a closed worker, because it may not handle a rejection.
      await using queue = await unlessExiting(opener.openUnshared(kafka), client)
      return start(queue)
    }
    const worker = start(shared)
    worker[handleOnly]([...kinds.keys()], Reflect.get(options, handleOnly))
    worker[waitForSchema](schemaWaitMs)
    await replaceWorker(kafka, name, options.name, worker, worker[whenLoaded]())
    return worker
  }
  return {
    async worker(handlers: unknown, all: WithDurations<WorkerOptions> & Use & Errors = {}) {
      checkWorkerOptions(all)
      const { use, errors, stopBetweenSteps = true, ...rest } = all
      const options = { ...rest, stopBetweenSteps, ...failures(errors) }
      if (!isModule(handlers)) {
        const handler = handlerOfAll(name, kinds, handlers, use)
        const linked = {
          ...options,
          errors: withErrors(definedErrors, errors),
          [replayLink]: { ...link, values: stepValues },
        }
        return await started(options, queue => queue.worker(handler, linked))
      }
      if (use !== undefined) {
        throw invalid(
          'middleware cannot be sent to a thread; pass use to threadHandler in the module',
        )
      }
      const links = { [replayLink]: link, [threadLink]: threadLinkOf(target, [...kinds.keys()]) }
      const linked = { ...options, errors, ...links }
      return await started(options, queue => queue.worker(handlers, linked))
    },
    async batchWorker(handlers: unknown, all: WithDurations<BatchWorkerOptions> & Use) {
      checkNames('a batch worker', all, ['size', 'maxWait', ...optionNames])
      const { use, ...options } = all
      const handler = batchHandlerOf(name, kinds, handlers, use)
      return await started(options, queue =>
        queue.batchWorker(handler, { ...options, ...failures() }),
      )
    },
    threadHandler(handlers: unknown, options: Use & Errors = {}) {
      checkCall('threadHandler', options)
      const handler = inThread(name, handlerOfAll(name, kinds, handlers, options.use), values)
      const errors = withErrors(definedErrors, options.errors)
      return Object.assign(handler, { [replayLink]: { errors, values: stepValues } })
    },
  }
}

export function replayLinkOf(kinds: ReadonlyMap<string, JobKind>): ReplayLink {
  return { changesOf: job => kinds.get(job)?.replay }
}

function checkWorkerOptions(all: object): void {
  if ('removedSteps' in Object(all))
    throw invalid('removedSteps is an option of defineQueue, and not of its worker')
  checkNames('a worker', all, [...optionNames, 'errors'])
}

/**
 * Stays pending if the shutdown after a signal closes the client, until the process exits. A
 * rejection would crash an application that awaits its worker at the top level.
 */
export async function unlessExiting<T>(
  opening: Promise<T>,
  client: () => Promise<Client>,
): Promise<T> {
  let isExiting = false
  const onExiting = (): void => {
    isExiting = true
  }
  exiting.subscribe(onExiting)
  try {
    return await opening
  } catch (error) {
    if (!hasCode(error, 'ERR_CLOSED')) throw error
    // The signal may have come before this call, while the application was starting.
    const kafka: Partial<Kafka> = isExiting ? {} : await client().catch(() => ({}))
    if (isExiting || kafka.origin?.().owner?.isExiting) return new Promise(() => {})
    throw error
  } finally {
    exiting.unsubscribe(onExiting)
  }
}

export function isModule(handlers: unknown): handlers is URL | string {
  return typeof handlers === 'string' || typeof (handlers as URL | undefined)?.href === 'string'
}
