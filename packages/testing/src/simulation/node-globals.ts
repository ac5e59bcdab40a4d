// During a simulation, replaces Node's timers, clocks and random numbers with functions that ask
// who calls: simulated code gets its process's, and all other code gets Node's. See
// docs/internals/design/testing.md#programs-in-the-simulator.

import { AsyncLocalStorage, createHook, type HookCallbacks } from 'node:async_hooks'
import { Buffer } from 'node:buffer'
import crypto from 'node:crypto'
import { WriteStream } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import timers from 'node:timers'
import promises from 'node:timers/promises'
import type { Random } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { offerSimulatedClients } from '@klamm/base/env'
import {
  immediateMs,
  type SetTimer,
  type SleepOptions,
  sleep,
  ticks,
  timeoutMs,
  VirtualTimer,
} from './virtual-timers.ts'

/** A process of a simulation, as Node's functions see it. */
export interface SimulatedProcess {
  /** False while its code was resumed by something real, as inside the work of `real`. */
  readonly isInEvent: boolean
  readonly random: Random
  setTimer(delayMs: number, run: () => void): Timer
  monotonicMs(): number
  wallMs(): number
  /** It has started something that takes real time. `isPending` is asked after the event. */
  onRealWork(what: string, isPending: () => boolean): void
}

const processes = new AsyncLocalStorage<SimulatedProcess | undefined>()

/** Runs `run`, and all that it starts, as code of the process; or with undefined, as real code. */
export function runAs<T>(process: SimulatedProcess | undefined, run: () => T): T {
  return processes.run(process, run)
}

/** Undefined for real code. */
export function caller(): SimulatedProcess | undefined {
  const process = processes.getStore()
  return process?.isInEvent ? process : undefined
}

/** What the application's shared modules use when a process calls them. */
export interface Owner {
  isAlive(): boolean
  hasMadeRealCall?: boolean
  /** Set once it continues after its death, to release its locks: its real calls since then. */
  lateCalls?: number
  client?: object
  real?: <T>(work: Promise<T> | (() => Promise<T>)) => Promise<T>
}

/** It lasts into real work and past the end of a run, so that no late call finds a real broker. */
export const owners = new AsyncLocalStorage<Owner>()

let users = 0
let installed: DisposableStack | undefined

/** The replacements stay until every result of this function has been disposed of. */
export function replaceGlobals(): Disposable {
  if (users++ === 0) {
    installed = new DisposableStack()
    installed.defer(
      offerSimulatedClients(exceptInReal =>
        exceptInReal && caller() === undefined ? undefined : owners.getStore()?.client,
      ),
    )
    installed.defer(syncBuiltinESMExports)
    installed.defer(() => processes.disable())
    installed.defer(VirtualTimer.forgetIds)
    for (const part of [replaceTimers, replaceClocks, replaceRandom, watchRealWork]) part(installed)
    syncBuiltinESMExports()
  }
  return {
    [Symbol.dispose]() {
      if (--users === 0) installed?.dispose()
    },
  }
}

type Callable = (...args: unknown[]) => unknown

/** A proxy keeps the properties of the function, such as the one that `promisify` looks for. */
function wrap(undo: DisposableStack, owner: object, name: string, traps: ProxyHandler<Callable>) {
  const original: unknown = Reflect.get(owner, name)
  if (typeof original !== 'function') return
  const own = Object.getOwnPropertyDescriptor(owner, name)
  const value = new Proxy(original as Callable, traps)
  const enumerable = own?.enumerable ?? false
  Reflect.defineProperty(owner, name, { value, enumerable, configurable: true, writable: true })
  undo.defer(() => {
    // Another test may have installed fake timers since. Left in place, the proxy only forwards.
    if (Reflect.get(owner, name) !== value) return
    if (own === undefined) Reflect.deleteProperty(owner, name)
    else Reflect.defineProperty(owner, name, own)
  })
}

/** If `simulated` returns undefined, Node's function gets the call, and refuses bad arguments. */
function replace<Args extends unknown[]>(
  undo: DisposableStack,
  owner: object,
  name: string,
  simulated: (process: SimulatedProcess, ...args: Args) => unknown,
): void {
  wrap(undo, owner, name, {
    apply(original, self, args) {
      const process = caller()
      return (process && simulated(process, ...(args as Args))) ?? original.apply(self, args)
    },
  })
}

/** A library may keep a timer that it has created in a simulation, and refresh it in real code. */
const setTimer: SetTimer = (delayMs, run) => {
  const process = caller()
  if (process !== undefined) return process.setTimer(delayMs, run)
  const timeout = timers.setTimeout(run, delayMs).unref()
  return { cancel: () => timers.clearTimeout(timeout) }
}

function replaceTimers(undo: DisposableStack): void {
  const timer = (run: unknown, delayMs: number, args: unknown[], repeats = false) => {
    if (typeof run !== 'function') return undefined
    const fire = (): void => run.apply(created, args)
    const created: VirtualTimer = new VirtualTimer(setTimer, delayMs, fire, repeats)
    return created
  }
  for (const owner of [globalThis, timers]) {
    replace(undo, owner, 'setTimeout', (_, run, ms, ...args) => timer(run, timeoutMs(ms), args))
    replace(undo, owner, 'setInterval', (_, run, ms, ...args) => {
      return timer(run, timeoutMs(ms), args, true)
    })
    replace(undo, owner, 'setImmediate', (_, run, ...args) => timer(run, immediateMs, args))
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
      wrap(undo, owner, name, {
        apply: (clear, self, args) =>
          void (VirtualTimer.of(args[0])?.close() ?? clear.apply(self, args)),
      })
    }
  }
  replace(undo, promises, 'setTimeout', (_, ms: unknown, value: unknown, options?: SleepOptions) =>
    sleep(setTimer, timeoutMs(ms), value, options),
  )
  replace(undo, promises, 'setInterval', (_, ms: unknown, value: unknown, options?: SleepOptions) =>
    ticks(setTimer, timeoutMs(ms), value, options),
  )
  replace(undo, promises, 'setImmediate', (_, value: unknown, options?: SleepOptions) =>
    sleep(setTimer, immediateMs, value, options),
  )
  replace(undo, promises.scheduler, 'wait', (_, ms: unknown, options?: SleepOptions) =>
    sleep(setTimer, timeoutMs(ms), undefined, options),
  )
  replace(undo, promises.scheduler, 'yield', () => sleep(setTimer, immediateMs, undefined))
  replace(undo, AbortSignal, 'timeout', (_, ms: number) => {
    if (!Number.isInteger(ms) || ms < 0) return undefined
    const controller = new AbortController()
    const message = 'The operation was aborted due to timeout'
    setTimer(timeoutMs(ms), () => controller.abort(new DOMException(message, 'TimeoutError')))
    return controller.signal
  })
}

function replaceClocks(undo: DisposableStack): void {
  const RealDate = Date
  replace(undo, RealDate, 'now', process => process.wallMs())
  wrap(undo, globalThis, 'Date', {
    apply: () => new RealDate(caller()?.wallMs() ?? RealDate.now()).toString(),
    construct(original, args, target) {
      const process = args.length === 0 ? caller() : undefined
      return Reflect.construct(original, process ? [process.wallMs()] : args, target)
    },
  })
  replace(undo, performance, 'now', process => process.monotonicMs())
  const nanoseconds = (process: SimulatedProcess) => Math.round(process.monotonicMs() * 1e6)
  replace(undo, process, 'uptime', process => process.monotonicMs() / 1_000)
  replace(undo, process.hrtime, 'bigint', process => BigInt(nanoseconds(process)))
  replace(undo, process, 'hrtime', (process, [seconds, rest]: [number, number] = [0, 0]) => {
    const elapsed = nanoseconds(process) - seconds * 1e9 - rest
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
}

function replaceRandom(undo: DisposableStack): void {
  const fill = <T extends ArrayBufferView>({ random }: SimulatedProcess, view: T): T => {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
    for (let i = 0; i < bytes.length; i++) bytes[i] = random.below(256)
    return view
  }
  const uuid = (process: SimulatedProcess): string => {
    const hex = fill(process, Buffer.alloc(16)).toString('hex')
    const variant = '89ab'.charAt(process.random.below(4))
    return hex.replace(/(.{8})(.{4}).(.{3}).(.{3})/, `$1-$2-4$3-${variant}$4-`)
  }
  const whole = (process: SimulatedProcess, view: unknown, ...rest: unknown[]) =>
    ArrayBuffer.isView(view) && rest.length === 0 ? fill(process, view) : undefined
  replace(undo, Math, 'random', ({ random }) => random.float())
  replace(undo, crypto, 'randomUUID', uuid)
  replace(undo, crypto, 'randomFillSync', whole)
  for (const owner of new Set([crypto.webcrypto, globalThis.crypto ?? crypto.webcrypto])) {
    replace(undo, owner, 'randomUUID', uuid)
    replace(undo, owner, 'getRandomValues', whole)
  }
  replace(undo, crypto, 'randomBytes', (process, size: number, callback?: unknown) =>
    callback === undefined ? fill(process, Buffer.alloc(size)) : undefined,
  )
  replace(undo, crypto, 'randomInt', ({ random }, ...args: number[]) => {
    const [min = 0, max = 0] = args.length === 1 ? [0, ...args] : args
    const isValid = args.every(Number.isSafeInteger) && min < max
    return isValid ? min + Math.floor(random.float() * (max - min)) : undefined
  })
}

/** By the type that `node:async_hooks` reports. Other work is noticed when it ends. */
const realWork: Readonly<Partial<Record<string, string>>> = {
  Timeout: 'a real timer',
  Immediate: 'a real timer',
  FSREQCALLBACK: 'file I/O',
  FSREQPROMISE: 'file I/O',
  GETADDRINFOREQWRAP: 'a DNS lookup',
  QUERYWRAP: 'a DNS lookup',
  TCPCONNECTWRAP: 'a network connection',
  PIPECONNECTWRAP: 'a network connection',
  PROCESSWRAP: 'a child process',
  WORKER: 'a worker thread',
}

function watchRealWork(undo: DisposableStack): void {
  const init: HookCallbacks['init'] = (_id, type, _trigger, resource) => {
    const what = type === 'PROMISE' ? undefined : realWork[type]
    // A library's housekeeping timer is unreferenced.
    const isPending = () => type !== 'Timeout' || (resource as NodeJS.Timeout).hasRef()
    if (what !== undefined) caller()?.onRealWork(what, isPending)
  }
  // Without `trackPromises`, every promise would be slower.
  const hook = createHook({ init, trackPromises: false } as HookCallbacks).enable()
  undo.defer(() => hook.disable())
  // A connection that was opened earlier, as in a database pool, creates no resource for a query.
  wrap(undo, Socket.prototype, 'write', {
    apply(write, socket: Socket & { readonly fd?: number }, args) {
      // A pool's timer may close an idle connection, with a last message that gets no answer.
      const isPending = (): boolean => !socket.writableEnded
      if (socket.fd !== 1 && socket.fd !== 2) caller()?.onRealWork('network I/O', isPending)
      return write.apply(socket, args)
    },
  })
  const asRealCode: ProxyHandler<Callable> = {
    apply: (original, self, args) => runAs(undefined, () => original.apply(self, args)),
  }
  // Test runners send the output on with timers and I/O of their own.
  for (const name of Object.keys(console).filter(name => name !== 'Console')) {
    wrap(undo, console, name, asRealCode)
  }
  // A log file changes nothing in the run. Code that waits for a stream is noticed when it resumes.
  for (const name of ['_construct', '_write', '_writev', '_destroy']) {
    wrap(undo, WriteStream.prototype, name, asRealCode)
  }
}
