// The inputs and outputs of the state machine of a service's process. All times are monotonic.

export const signalExitCodes = { SIGINT: 130, SIGTERM: 143 } as const
export type StopSignal = keyof typeof signalExitCodes

/**
 * How an unused broker makes way. With `replace`, the next one has its directory. Otherwise its
 * data moves to another one, or it leaves its cluster.
 */
export type Replacement = 'replace' | 'move' | 'leave'

/** What a process wants of a broker that is still unused: to use it, to replace it, or neither. */
export type Intent = 'use' | Replacement | 'none'

/** The part of a broker's status that decides the roles of its host's processes. */
export interface OwnerStatus {
  /** `opening` lasts until the broker listens for the first time in its process. */
  readonly phase: 'opening' | 'starting' | 'ready' | 'crashed' | 'lost' | 'stopping'
  /** No process of the host has used the broker since it joined at the start. */
  readonly isUnused?: boolean | undefined
  /** Such a broker stops, so that a process can run it with the options of `startBroker`. */
  readonly isYielding?: boolean | undefined
  /** Whether it yields to a broker that has another data directory, or none. */
  readonly isAbandoned?: boolean | undefined
}

export interface CloseLimits {
  readonly leave: boolean
  /** The limit of each wait, in ms, in place of its default. */
  readonly timeoutMs: number | undefined
  /** When all waiting for other processes ends. The broker still stops in order. */
  readonly waitUntilMs?: number
  /** When the stopping broker gives up its hand-over. */
  readonly handOverUntilMs?: number
  /** Set if the process goes on with another broker, so that its exit code must not change. */
  readonly replacement?: Replacement
}

/** What is fixed when the machine is created. */
export interface Facts {
  readonly isOnDemand: boolean
  readonly isDevelopment: boolean
  /** Whether the broker runs on the application's event loop, which `process.exit` ends. */
  readonly isInline: boolean
  readonly processStartMs: number
}

/** What the application has declared, with `defaults` and `closeOnSignal`. */
export interface Plan {
  readonly timeoutMs: number
  readonly drainDelayMs: number
  readonly leave: boolean
  /** The steps that the application has. */
  readonly steps: readonly Step[]
  /** False without `closeOnSignal`: a signal then interrupts the program, as its exit code says. */
  readonly expectsSignal: boolean
  readonly exitsWhenLost: boolean
  readonly hasDataExitCode: boolean
}

/** `relays` closes outboxes, which requests and jobs write to, and which need the database. */
export type Step = 'before' | 'requests' | 'jobs' | 'relays' | 'resources' | 'after'

export type TimerName = 'seek' | 'owner' | 'phase' | 'drainDelay' | 'cut' | 'exit'

type Union<T> = { [Kind in keyof T]: { readonly kind: Kind } & Readonly<T[Kind]> }[keyof T]

export type Event = Union<{
  timer: { name: TimerName }

  // From the application and its process.
  start: { isUnused: boolean }
  used: object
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

  // Only from `legacy/`.
  /** The application handles a signal, and decides when to exit. */
  applicationSignal: object
  /** With `isFatal`, the signal would have killed the process, and still does. */
  secondSignal: { signal: StopSignal; isFatal: boolean }

  // From the shared directory.
  locked: object
  linked: { pid: number; status: OwnerStatus }
  seekFailed: { error: Error }
  unlinked: object
  ownerAppeared: object
  launched: { error?: Error }
  status: { status: OwnerStatus }
  intent: { intent: Intent }
  yielded: object
  drained: { isNeeded: boolean }
  left: object
  released: { left?: { hasSurvivors: boolean } | undefined; error?: Error }
  directoryLost: { directory: string; isWorking?: boolean }
}>

/** The comments name the events with which a driver must respond. */
export type Effect = Union<{
  log: { level: 'info' | 'warn' | 'error'; message: string; fields?: Record<string, unknown> }
  /** Replaces the timer of that name. Without `atMs`, cancels it. */
  timer: { name: TimerName; atMs?: number; isBackground?: boolean }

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
  exitNow: { code: number; handsOver: boolean; signal?: StopSignal }

  // For the shared directory.
  /** `locked`, `linked` or `seekFailed`, also after `cancelSeek`. */
  seek: { intent: Intent }
  cancelSeek: object
  /** `ownerAppeared`, if there is a contact file. */
  lookForOwner: object
  /** `launched`. */
  launch: { isUnused: boolean }
  started: { error?: Error }
  markUsed: object
  sendIntent: { intent: Intent }
  announceYield: { isAbandoned: boolean }
  /** `yielded`. */
  yield: { leave: boolean; timeoutMs: number }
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
