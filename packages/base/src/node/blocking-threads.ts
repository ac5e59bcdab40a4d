// Threads for blocking system calls. They take the place of libuv's thread pool, which belongs to
// the application; see docs/internals/design/runtime.md#disk-threads. One thread runs while the
// pool is in use. More start when tasks have to wait, and exit when they are not needed.

import { launchOptions } from './launch-options.ts'
import { clearTimeout, performance, setImmediate, setTimeout, type Timeout } from './real-time.ts'
import { SafeWorker } from './safe-worker.ts'
import { type MailboxTask, TaskMailbox } from './task-mailbox.ts'

/**
 * A thread posts one message when it is ready, and then one reply to each task, in order. The reply
 * is null if the task succeeded without a result. Its `workerData` is the memory of its
 * `TaskMailbox`, and the message null tells it to look there. Such a task succeeds without a reply.
 */
export type TaskReply =
  | null
  | Declined
  | { readonly result: unknown }
  | { readonly failed: string; readonly code?: unknown }

/** The task has not begun and will not run in a thread, for this reason. */
export interface Declined {
  readonly declined: string
}

export interface TaskOptions {
  /** Names something that the task leaves open in its thread; see `release`. */
  readonly resource?: string | undefined
  /** Set if the task is known to take long. It then leaves the first thread to the other tasks. */
  readonly isLong?: boolean | undefined
}

const defaultTimes = {
  /** Another thread starts when a task has waited this long, which is about what a start takes. */
  patienceMs: 50,
  /** An additional thread exits when it has not been needed for this long. */
  idleMs: 30_000,
  /** The same for every thread of a pool without users. The next user may come soon. */
  unusedMs: 1_000,
  /** After a thread has failed to start, none is started for this long. */
  retryMs: 10_000,
}

/**
 * A thread takes about 15 MB. With fewer tasks than this in `idleMs`, an additional one is needed
 * only for long tasks, or for those that would have waited for `patienceMs` without it.
 */
const manyTasks = 30

export interface BlockingThreadsOptions {
  readonly entry: URL
  readonly name: string
  readonly threadsPerUser: number
  /** False while another thread would not help. Default: it always would. */
  readonly mayGrow?: () => boolean
  readonly times?: Partial<typeof defaultTimes>
}

interface Job extends TaskOptions {
  readonly task: unknown
  readonly isForMailbox?: boolean
  readonly resolve: (refusal: Declined | undefined) => void
  readonly onResult?: (result: unknown) => void
  readonly reject: (error: Error) => void
}

interface Thread {
  readonly worker: SafeWorker
  readonly mailbox: TaskMailbox
  state: 'starting' | 'ready' | 'exiting'
  /** The jobs that await a reply, in order. */
  readonly sent: Job[]
  readonly resources: Set<string>
  readonly exited: Promise<void>
  /** When it was last given a task. */
  sentMs: number
  neededMs: number
  /** The tasks that it has ended since the last sweep. */
  taskCount: number
}

/** Idle threads do not keep the process alive. */
export class BlockingThreads<Task> {
  readonly #options: BlockingThreadsOptions
  readonly #times: typeof defaultTimes
  /** Oldest first. Tasks go to the oldest idle thread, so that the others can exit. */
  readonly #threads: Thread[] = []
  /** As long as the number of tasks that the callers have in flight. */
  #waiting: Job[] = []
  #userCount = 0
  #growth: Timeout | undefined
  #sweep: Timeout | undefined
  #startFailure = { declined: '', atMs: Number.NEGATIVE_INFINITY }

  constructor(options: BlockingThreadsOptions) {
    this.#options = options
    this.#times = { ...defaultTimes, ...options.times }
  }

  get threadCount(): number {
    return this.#threads.length
  }

  /** Starts the first thread, and keeps it until the result is disposed of. */
  use(): Disposable {
    this.#userCount += 1
    if (this.#liveCount === 0) this.#start()
    return {
      [Symbol.dispose]: () => {
        this.#userCount -= 1
        this.#sweepLater()
      },
    }
  }

  /** Rejects with the task's error, or if the thread exits during the task. */
  run(task: Task, { resource, isLong }: TaskOptions = {}): Promise<Declined | undefined> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ task, resource, isLong, resolve, reject })
      this.#dispatch()
    })
  }

  /** Like `run`, for a task with a result. Calls `fallback` if the task is declined. */
  call(task: Task, fallback: () => unknown): Promise<unknown> {
    return new Promise((onResult, reject) => {
      const resolve = (): void => onResult(Promise.resolve().then(fallback))
      this.#waiting.push({ task, resolve, onResult, reject })
      this.#dispatch()
    })
  }

  /** Like `run`, but cheaper. The bytes, at most 64 KiB, must stay as they are until it ends. */
  runSmall(task: MailboxTask): Promise<Declined | undefined> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ task, isForMailbox: true, resolve, reject })
      this.#dispatch()
    })
  }

  /**
   * Runs `task`, which must close `resource`, in each thread that has it open. Resolves to whether
   * there was such a thread, and never rejects.
   */
  async release(resource: string, task: Task): Promise<boolean> {
    const holders = this.#threads.filter(thread => thread.resources.delete(resource))
    await Promise.allSettled(
      holders.map(thread => {
        if (thread.state === 'exiting') return thread.exited
        return new Promise((resolve, reject) => send(thread, { task, resolve, reject }))
      }),
    )
    return holders.length > 0
  }

  get #liveCount(): number {
    return this.#threads.reduce((count, { state }) => count + (state === 'exiting' ? 0 : 1), 0)
  }

  get #canGrow(): boolean {
    if (this.#liveCount > 0 && this.#options.mayGrow?.() === false) return false
    const isFull = this.#liveCount >= this.#options.threadsPerUser * Math.max(this.#userCount, 1)
    return !isFull && performance.now() - this.#startFailure.atMs >= this.#times.retryMs
  }

  #dispatch(): void {
    if (this.#waiting.length === 0) return
    this.#waiting = this.#waiting.filter(job => !this.#trySend(job))
    const [oldest] = this.#waiting
    if (oldest === undefined) return
    const starting = this.#threads.find(({ state }) => state === 'starting')
    if (starting !== undefined) starting.worker.ref()
    else if (this.#canGrow) {
      if (this.#liveCount > 0 && oldest.isLong !== true) this.#growIfStillWaiting(oldest)
      else this.#grow()
    } else if (this.#liveCount === 0) {
      for (const job of this.#waiting.splice(0)) job.resolve(this.#startFailure)
    }
  }

  #trySend(job: Job): boolean {
    const sparesFirst =
      job.isLong === true && this.#userCount > 0 && (this.#liveCount > 1 || this.#canGrow)
    const thread = this.#threads.find(({ state, sent }, index) => {
      return state === 'ready' && sent.length === 0 && (index > 0 || !sparesFirst)
    })
    if (thread === undefined) return false
    send(thread, job)
    if (job.isForMailbox) void thread.mailbox.ended().then(() => this.#checkMailbox(thread))
    return true
  }

  /** Call it before a reply too, which may be to a later task. */
  #checkMailbox(thread: Thread): void {
    if (thread.sent[0]?.isForMailbox && thread.mailbox.hasSucceeded) this.#replied(thread, null)
  }

  #growIfStillWaiting(job: Job): void {
    const check = (): void => {
      this.#growth = undefined
      if (this.#waiting.includes(job)) this.#grow()
      else this.#dispatch()
    }
    // Check after the next poll for messages: if the event loop was blocked, a reply may wait.
    this.#growth ??= setTimeout(() => setImmediate(check), this.#times.patienceMs)
  }

  #grow(): void {
    if (!this.#threads.some(({ state }) => state === 'starting')) this.#start()
    this.#dispatch()
  }

  #start(): void {
    if (!this.#canGrow) return
    const { entry, name } = this.#options
    try {
      // The tasks allocate little, and a young generation of the default size would stay resident.
      // With a small old generation, V8 does not map its built-in functions once more.
      const resourceLimits = { maxYoungGenerationSizeMb: 1, maxOldGenerationSizeMb: 512 }
      const mailbox = new TaskMailbox()
      const options = { name, resourceLimits, workerData: mailbox.memory }
      this.#watch(new SafeWorker(entry, { ...launchOptions('thread'), ...options }), mailbox)
    } catch (error) {
      this.#startFailure = { declined: String(error), atMs: performance.now() }
    }
  }

  #watch(worker: SafeWorker, mailbox: TaskMailbox): void {
    const { promise: exited, resolve } = Promise.withResolvers<void>()
    const thread: Thread = {
      worker,
      mailbox,
      state: 'starting',
      sent: [],
      resources: new Set(),
      exited,
      sentMs: Number.NEGATIVE_INFINITY,
      neededMs: performance.now(),
      taskCount: 0,
    }
    this.#threads.push(thread)
    let reason: unknown = 'it gave no reason'
    worker.on('reply', (reply: TaskReply) => {
      this.#checkMailbox(thread)
      this.#replied(thread, reply)
    })
    worker.on('error', error => {
      reason = error
    })
    worker.on('exit', () => {
      this.#threads.splice(this.#threads.indexOf(thread), 1)
      if (thread.state === 'starting') {
        this.#startFailure = { declined: String(reason), atMs: performance.now() }
      }
      const error = new Error(`the thread "${this.#options.name}" has exited: ${String(reason)}`)
      for (const job of thread.sent.splice(0)) job.reject(error)
      resolve()
      this.#dispatch()
    })
    worker.unref()
  }

  #replied(thread: Thread, reply: TaskReply): void {
    const job = thread.sent.shift()
    this.#noteNeed(thread, job)
    if (job === undefined) {
      thread.state = 'ready'
      this.#sweepLater()
    } else if (reply === null || 'declined' in reply) job.resolve(reply ?? undefined)
    else if ('result' in reply) job.onResult?.(reply.result)
    else job.reject(Object.assign(new Error(reply.failed), { code: reply.code }))
    this.#dispatch()
    if (thread.sent.length === 0) thread.worker.unref()
  }

  /** `thread` has ended `job`, or has become ready. */
  #noteNeed(thread: Thread, job: Job | undefined): void {
    const nowMs = performance.now()
    const index = this.#threads.indexOf(thread)
    thread.taskCount += 1
    if (index === 0 || job === undefined || job.isLong || thread.taskCount >= manyTasks) {
      thread.neededMs = nowMs
    }
    const next = this.#threads[index + 1]
    if (job === undefined || next === undefined || next.sentMs < thread.sentMs) return
    if (nowMs - thread.sentMs >= this.#times.patienceMs) next.neededMs = nowMs
  }

  /** Ends idle threads from time to time, for as long as there are more than the users need. */
  #sweepLater(): void {
    clearTimeout(this.#sweep)
    const isUsed = this.#userCount > 0
    if (this.#liveCount <= (isUsed ? 1 : 0)) return
    const idleMs = isUsed ? this.#times.idleMs : this.#times.unusedMs
    this.#sweep = setTimeout(() => {
      const ready = this.#threads.filter(({ state }) => state === 'ready')
      for (const thread of ready.slice(this.#userCount > 0 ? 1 : 0)) {
        thread.taskCount = 0
        if (thread.sent.length > 0 || performance.now() - thread.neededMs < idleMs) continue
        thread.state = 'exiting'
        void thread.worker.terminate()
      }
      this.#sweepLater()
    }, idleMs)
    this.#sweep.unref()
  }
}

function send(thread: Thread, job: Job): void {
  if (job.resource !== undefined) thread.resources.add(job.resource)
  if (thread.sent.push(job) === 1) thread.worker.ref()
  thread.sentMs = performance.now()
  const { isForMailbox = false, task } = job
  if (isForMailbox && thread.mailbox.put(task as MailboxTask)) return
  thread.mailbox.messageSent()
  thread.worker.send(isForMailbox ? null : task)
}
