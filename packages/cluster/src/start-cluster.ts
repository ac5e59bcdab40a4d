// Builds a cluster from its spec: the launcher for the spec's mode (inline, worker or process), the
// brokers, and the supervisor that restarts them.

import { type Logger, waitAtMost } from '@klamm/base/env'
import { checkRuntime, createLogger, nodeClock, systemRandom } from '@klamm/base/node'
import { logWriter } from '@klamm/node/config/application-logger'
import { warnOfIgnoredConfigs } from '@klamm/node/config/ignored-configs'
import { sweepTemporaryDirectories } from '@klamm/node/directory/temporary-directory'
import { Cluster } from './cluster.ts'
import type { Launcher } from './launch/launcher.ts'
import { Members } from './members.ts'
import { type SavedCluster, Snapshots } from './snapshots.ts'
import { type CheckedSpec, type ClusterMode, type ClusterSpec, checkSpec } from './spec.ts'

/** The longest time that startup waits for abandoned temporary directories to be removed, in ms. */
const sweepWaitMs = 1_000

/**
 * Starts a cluster. Resolves when every broker listens; await `ready()` for them to serve clients.
 * Rejects with ConfigError for problems that the operator can fix, such as a port in use or a data
 * directory of another cluster.
 */
export async function startCluster(spec: ClusterSpec = {}): Promise<Cluster> {
  return (await startWithSnapshots(spec)).cluster
}

interface Started {
  readonly cluster: Cluster
  readonly snapshots: Snapshots
}

/** Like `startCluster`. With `from`, the cluster has the brokers and the data of that snapshot. */
export async function startWithSnapshots(spec: ClusterSpec, from?: SavedCluster): Promise<Started> {
  const checked = checkSpec(spec)
  const onLog = logWriter(spec.logger)
  const openLog = () => createLogger({ level: checked.logLevel, destination: { write: onLog } })
  warnOfIgnoredConfigs(checked.config, checked.listeners, openLog)
  const openLauncher = async (mode: ClusterMode) => loggingTo(onLog, await newLauncher(mode))
  return await start(openLauncher, checked, openLog, from)
}

/**
 * Like `startCluster`, but starts the brokers with the `Launcher` that `openLauncher` returns. The
 * cluster closes the launcher when the cluster is closed. Logs go to stdout.
 *
 * The caller is responsible for warning about ignored configs, because only the caller knows which
 * configs came from the user.
 */
export async function startWith(
  openLauncher: (mode: ClusterMode) => Promise<Launcher>,
  spec: ClusterSpec,
): Promise<Cluster> {
  const checked = checkSpec(spec)
  const openLog = () => createLogger({ level: checked.logLevel })
  return (await start(openLauncher, checked, openLog)).cluster
}

async function start(
  openLauncher: (mode: ClusterMode) => Promise<Launcher>,
  checked: CheckedSpec,
  openLog: () => Logger,
  from?: SavedCluster,
): Promise<Started> {
  checkRuntime('broker')
  await using stack = new AsyncDisposableStack()
  await sweep(stack)
  const launcher = stack.use(await openLauncher(checked.mode))
  const { supervise } = checked
  const supervision = { clock: nodeClock, random: systemRandom() }
  const members = await Members.open(checked, stack, openLog)
  const cluster = new Cluster(
    launcher,
    members,
    supervise ? { ...supervision, log: openLog() } : undefined,
    openLog,
  )
  cluster.own(stack.move())
  await using unlessStarted = new AsyncDisposableStack()
  unlessStarted.use(cluster)
  if (checked.metricsPort !== undefined) await cluster.serveMetrics(checked.metricsPort)
  const snapshots = new Snapshots(cluster, members, launcher)
  await (from === undefined ? cluster.start() : snapshots.load(from))
  unlessStarted.move()
  return { cluster, snapshots }
}

function loggingTo(onLog: (line: string) => void, launcher: Launcher): Launcher {
  const { clients, clock, memory, time } = launcher
  return {
    clients,
    ...(clock && { clock }),
    ...(memory && { memory }),
    ...(time && { time }),
    launch: (options, events) =>
      launcher.launch({ ...options, forwardsLog: true }, { ...events, onLog }),
    [Symbol.asyncDispose]: () => launcher[Symbol.asyncDispose](),
  }
}

/**
 * Removes abandoned temporary directories. A slow cleanup continues in the background, and finishes
 * before `stack` is disposed.
 */
async function sweep(stack: AsyncDisposableStack): Promise<void> {
  const swept = sweepTemporaryDirectories()
  stack.defer(() => swept)
  await waitAtMost(swept, nodeClock, sweepWaitMs)
}

/**
 * Imports only the launcher for the given mode, so that this thread does not load the broker's code
 * unless the mode is inline.
 */
async function newLauncher(mode: ClusterMode): Promise<Launcher> {
  if (mode === 'worker') return new (await import('./launch/launch-worker.ts')).WorkerLauncher()
  if (mode === 'process') return (await import('./launch/launch-process.ts')).ProcessLauncher.open()
  return new (await import('./launch/launch-inline.ts')).InlineLauncher()
}
