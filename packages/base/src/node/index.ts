// The Node.js implementation of Env: the only part of this package that accesses the OS.

export { type ApplicationLogger, linesTo, takesMessageFirst } from './application-logger.ts'
export {
  BlockingThreads,
  type Declined,
  type TaskOptions,
  type TaskReply,
} from './blocking-threads.ts'
export { nodeBufferPool } from './buffer-pool.ts'
export { applicationClock, fromFakeDate, nodeClock } from './clock.ts'
export { threadCpuMs } from './cpu-time.ts'
export { tryLockExclusive, tryLockShared } from './file-lock.ts'
export { hostNameOf, isAllowedHostHeader, isFixedHost, isLoopback } from './host-header.ts'
export { lookupHost } from './host-lookup.ts'
export { exchange, type HttpRequest, type HttpResponse } from './http-exchange.ts'
export { type HttpServer, listenHttp } from './http-server.ts'
export { isBun } from './is-bun.ts'
export { isLateResult } from './late-result.ts'
export { launchOptions } from './launch-options.ts'
export { loadModule } from './load-module.ts'
export {
  createLogger,
  type LoggerOptions,
  type LogLevel,
  standardError,
  standardOutput,
} from './logger.ts'
export { keepMemory } from './memory-keeper.ts'
export { nodeModule } from './node-module.ts'
export { trustApplicationCas, withPreloadRemedy } from './omitted-preloads.ts'
export { isOwnMessage, ownMessage } from './own-messages.ts'
export { PortHub } from './port-hub.ts'
export { PortNetwork } from './port-network.ts'
export { lockDirectory } from './process-lock.ts'
export { systemRandom } from './random.ts'
export { removeTree } from './remove-tree.ts'
export { replaceFile } from './replace-file.ts'
export { residentBytes } from './resident-bytes.ts'
export { checkNotWindows, checkRuntime } from './runtime.ts'
export { systemSecrets } from './secrets.ts'
export { networkError, systemCode } from './socket-errors.ts'
export {
  type OpenSocket,
  SocketNetwork,
  type SocketNetworkOptions,
  type TlsConnectOptions,
  type TlsListenOptions,
  type TlsSource,
} from './socket-network.ts'
export { SocketStream } from './socket-stream.ts'
export { bindAddressOf, isWildcard, localHostOf, tcpListenOptions } from './tcp-listen-options.ts'
export {
  decodeText,
  fileVersion,
  jsonIn,
  readTextFile,
  readUserFile,
  strictDecoder,
} from './text-file.ts'
export { LineTooLongError, linesOf } from './text-lines.ts'
export { thisProcess } from './this-process.ts'
export { createTlsListener, verifiedSubject } from './tls-listener.ts'
export { type TrackedTask, trackedTask } from './tracked-task.ts'
export { weakReference } from './weak-reference.ts'
export { siblingUrl } from './worker-url.ts'
