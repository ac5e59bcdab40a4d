// The inputs and outputs of the state machine of a service's process. All times are monotonic.

export const signalExitCodes = { SIGINT: 130, SIGTERM: 143 } as const
export type StopSignal = keyof typeof signalExitCodes

/** The part of a broker's status that decides the roles of its host's processes. */
export interface OwnerStatus {
  /** `opening` lasts until the broker listens for the first time in its process. */
  readonly phase: 'opening' | 'starting' | 'ready' | 'crashed' | 'lost' | 'stopping'
}

export interface CloseLimits {
  readonly leave: boolean
  /** The limit of each wait, in ms, in place of its default. */
  readonly timeoutMs: number | undefined
  /** When all waiting for other processes ends. The broker still stops in order. */
  readonly waitUntilMs?: number
  /** When the stopping broker gives up its hand-over. */
  readonly handOverUntilMs?: number
}

/** What is fixed when the machine is created. */
export interface Facts {
  readonly isDevelopment: boolean
  readonly processStartMs: number
}

/** What the application has declared, with `closeOnSignal`. */
export interface Plan {
  readonly timeoutMs: number
  readonly drainDelayMs: number
  readonly leave: boolean
  /** The steps that the application has. */
  readonly steps: readonly Step[]
  /** False without `closeOnSignal`: a signal then interrupts the program, as its exit code says. */
  readonly expectsSignal: boolean
}

/** `relays` closes outboxes, which requests and jobs write to, and which need the database. */
export type Step = 'before' | 'requests' | 'jobs' | 'relays' | 'resources' | 'after'

export type TimerName = 'seek' | 'owner' | 'phase' | 'drainDelay' | 'cut' | 'exit'

type Union<T> = { [Kind in keyof T]: { readonly kind: Kind } & Readonly<T[Kind]> }[keyof T]

export type Event = Union<{
  timer: { name: TimerName }

  // From the application and its process.
  start: object
  plan: { plan: Plan }
  close: { limits: CloseLimits }
  signal: { signal: StopSignal }
  stepEnded: { step: Step; failure?: { error: unknown } }
  connectionsCut: { requests: number; streams: number }
  /** A worker has closed before a broker confirmed how its jobs ended. */
  resultsUnconfirmed: object
  clientsClosed: object
  /** The process exits, by `process.exit` or an uncaught error. */
  exit: object
  /** The stop during that exit has left data behind. */
  exitLeftData: object

  // From the shared directory.
  locked: object
  linked: { pid: number; status: OwnerStatus }
  seekFailed: { error: Error }
  unlinked: object
  launched: { error?: Error }
  status: { status: OwnerStatus }
  drained: { isNeeded: boolean }
  left: object
  released: { left?: { hasSurvivors: boolean } | undefined; error?: Error }
  directoryLost: { directory: string; isWorking?: boolean }
}>

/** The comments name the events with which a driver must respond. */
export type Effect = Union<{
  log: { level: 'info' | 'warn' | 'error'; message: string; fields?: Record<string, unknown> }
  /** Replaces the timer of that name. Without `atMs`, cancels it. */
  timer: { name: TimerName; atMs?: number }

  // For the process.
  announceExit: object
  /** `stepEnded`. */
  run: { step: Step; timeoutMs?: number }
  /** `connectionsCut`. */
  cutConnections: object
  /** `clientsClosed`. */
  closeClients: { timeoutMs: number | undefined }
  announceClosing: object
  /** `released`. */
  release: { limits: CloseLimits }
  closed: { error: Error | undefined }
  /** `replaces` says which earlier code gives way, which the application may have set. */
  exitCode: { code: number; replaces: 'unset' | 'success' | 'any' }
  /** When the process's other brokers have closed too. */
  exit: object
  exitNow: { code: number }

  // For the shared directory.
  /** `locked`, `linked` or `seekFailed`, also after `cancelSeek`. */
  seek: object
  cancelSeek: object
  /** `launched`. */
  launch: object
  started: { error?: Error }
  /** `drained`. */
  drain: { sinceMs: number; timeoutMs: number }
  /** `left`. */
  leave: { timeoutMs: number }
}>

/** Through this, the parts of the machine read the time of an event and add their effects. */
export class Output {
  nowMs = 0
  readonly effects: Effect[] = []

  add(effect: Effect): void {
    this.effects.push(effect)
  }

  log(level: 'info' | 'warn' | 'error', message: string, fields?: Record<string, unknown>): void {
    this.add({ kind: 'log', level, message, ...(fields && { fields }) })
  }
}
