// Runs the broker that `startBroker` embeds in a service, either in a worker thread or on the
// service's event loop.

import { createLogger, launchOptions, nodeClock } from '@klamm/base/node'
import { SafeWorker } from '@klamm/base/safe-worker'
import type { LeftBehind } from '@klamm/broker'
import type { HostIds } from '@klamm/node/host/host-broker'
import type { NodeState } from '@klamm/node/metrics/health'
import { threadLimits } from '@klamm/node/run/memory-budget'
import type { BrokerSettings } from '@klamm/node/settings/broker-settings'
import { sendable } from '../launch/backup-credentials.ts'
import type { FromNode, HostThreadData, ToNode } from '../launch/control-messages.ts'
import { newExitState, stopAtExit } from '../launch/exit-stop.ts'
import { threadEntry } from '../launch/launch-worker.ts'
import { flushLimitMs, RemoteNode } from '../launch/remote-node.ts'
import { ThreadHost } from '../launch/thread-host.ts'
import { waitForEnd } from '../launch/wait-for-end.ts'

export type BrokerMode = 'worker' | 'inline'

export interface HostEvents {
  /** Receives each log entry as a line of JSON. */
  readonly onLog: (line: string) => void
  readonly onIds: (ids: HostIds) => void
  readonly onRegistryPort: (port: number) => void
  /** See `Broker.onHandOverDue`. */
  readonly onHandOverDue: (isDue: boolean) => void
  /** See `Quorum.onCutOff`. Only a broker in a thread calls it. */
  readonly onCutOff: (isCutOff: boolean) => void
  /** See `HostBrokerOptions`. */
  readonly beforeTakeOver: (() => Promise<string | undefined>) | undefined
  /** See `HostBrokerOptions`. Outlasts the broker. */
  readonly declaredIn: Set<string>
  /** See `ExitingThread.onUnfinished`. Nothing asynchronous runs afterwards. */
  readonly onUnfinishedExit: () => void
  /** Called once if the broker crashes, after it has released its ports and its directory. */
  readonly onFailure: (error: Error) => void
}

export interface HostHandle {
  /** Resolves when the broker is ready. Rejects if it crashes or stops before that. */
  ready(): Promise<void>
  /** Requests the broker's state. Never settles if the thread hangs or stops before it responds. */
  state(): Promise<NodeState>
  /** See `Broker.leave`. */
  leave(signal: AbortSignal): Promise<void>
  /** See `Broker.announceStop`. */
  announceStop(): void
  /** A thread has this: it no longer keeps the process running. */
  unref?(): void
  /** See `Broker.stop`. */
  stop(handOverMs: number): Promise<LeftBehind | undefined>
}

/** How long a broker's thread has to say why it has not left in time, in ms. */
const stopLeavingMs = 200

/** Rejects with ConfigError for problems that the operator can fix. */
export function launchHost(
  mode: BrokerMode,
  settings: BrokerSettings,
  events: HostEvents,
): Promise<HostHandle> {
  return mode === 'worker' ? inThread(settings, events) : inline(settings, events)
}

function startThread(host: BrokerSettings, events: HostEvents): SafeWorker {
  const exitState = newExitState()
  const asksBeforeTakeOver = events.beforeTakeOver !== undefined
  const worker = new SafeWorker(threadEntry(), {
    ...launchOptions('thread'),
    ...threadLimits({ bytes: host.memoryBytes, mode: 'worker', brokerCount: 1 }),
    workerData: {
      host: sendable(host),
      exitState,
      asksBeforeTakeOver,
      declaredIn: events.declaredIn,
    } satisfies HostThreadData,
    name: `klamm broker ${host.brokerId ?? ''}`.trim(),
  })
  const send = (message: ToNode): void => worker.send(message)
  const forget = stopAtExit({
    state: exitState,
    requestStop: () => send({ kind: 'exit' }),
    onUnfinished: events.onUnfinishedExit,
  })
  return worker.once('exit', forget).on('reply', (message: FromNode) => {
    // The thread is terminated next.
    if (message.kind === 'stopped') forget()
    if (message.kind === 'takeOver')
      void events.beforeTakeOver?.().then(problem => send({ kind: 'takeOver', problem }))
  })
}

async function inThread(host: BrokerSettings, events: HostEvents): Promise<HostHandle> {
  const worker = startThread(host, events)
  /** The pending state request, shared by concurrent callers. */
  let asked: PromiseWithResolvers<NodeState> | undefined
  const onFailure = (brokerId: number, error: Error): void => {
    asked?.resolve({ brokerId, report: undefined, trouble: `it crashed: ${error.message}` })
    events.onFailure(error)
  }
  const node = new RemoteNode(
    host.brokerId ?? -1,
    new ThreadHost(worker, nodeClock),
    { onLog: events.onLog, onFailure },
    nodeClock,
    host.backup,
  )
  worker.on('reply', (message: FromNode) => {
    if (message.kind === 'ids') events.onIds(message.ids)
    if (message.kind === 'registryPort') events.onRegistryPort(message.port)
    if (message.kind === 'handOverDue') events.onHandOverDue(message.isDue)
    if (message.kind === 'usersApplied') events.declaredIn.add(message.clusterId)
    if (message.kind === 'cutOff') events.onCutOff(message.isCutOff)
    if (message.kind !== 'state') return
    asked?.resolve(message.state)
    asked = undefined
  })
  await node.startedOrKilled()
  return {
    ready: () => node.ready(),
    unref: () => worker.unref(),
    state() {
      if (asked === undefined) worker.send({ kind: 'state' } satisfies ToNode)
      asked ??= Promise.withResolvers()
      return asked.promise
    },
    leave: signal => leaveInThread(worker, signal),
    announceStop: () => void node.announceStop('alone'),
    async stop(handOverMs) {
      await node.stop('alone', handOverMs)
      return node.left
    },
  }
}

async function leaveInThread(worker: SafeWorker, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  using cleanup = new DisposableStack()
  const onMessage = (message: FromNode): void => {
    if (message.kind !== 'left') return
    if (message.problem === undefined) resolve()
    else reject(new Error(message.problem))
  }
  const onExit = (): void => reject(new Error('the broker crashed'))
  // The broker's response says what it was still waiting for.
  const onAbort = (): void => {
    const reason = `${signal.reason?.message}`
    worker.send({ kind: 'stopLeaving', reason } satisfies ToNode)
    const timer = nodeClock.setTimer(stopLeavingMs, () => reject(signal.reason))
    cleanup.defer(() => timer.cancel())
  }
  worker.on('reply', onMessage).on('exit', onExit)
  signal.addEventListener('abort', onAbort)
  cleanup.defer(() => {
    worker.off('reply', onMessage).off('exit', onExit)
    signal.removeEventListener('abort', onAbort)
  })
  worker.send({ kind: 'leave' } satisfies ToNode)
  await promise
}

async function inline(settings: BrokerSettings, events: HostEvents): Promise<HostHandle> {
  const { HostBroker } = await import('@klamm/node/host/host-broker')
  const log = createLogger({
    level: settings.logLevel,
    fields: settings.brokerId === undefined ? {} : { broker: settings.brokerId },
    destination: { write: events.onLog },
  })
  const { beforeTakeOver, declaredIn } = events
  const broker = await HostBroker.start(settings, { log, beforeTakeOver, declaredIn })
  broker.onIds(events.onIds)
  broker.onRegistryPort(events.onRegistryPort)
  broker.onHandOverDue(events.onHandOverDue)
  const stop = (ms: number): Promise<LeftBehind | undefined> =>
    waitForEnd(broker.stop(ms), ms + flushLimitMs, log)
  void broker.failure.then(async error => {
    // Ignore errors from stopping the broker. They only follow from `error`, which is reported
    // next.
    await stop(0).catch(() => undefined)
    events.onFailure(error)
  })
  return {
    ready: () => broker.ready(),
    state: async () => broker.state(),
    leave: signal => broker.leave(signal),
    announceStop: () => broker.announceStop(),
    stop,
  }
}
