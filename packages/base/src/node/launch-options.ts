// Chooses the Node.js flags and environment for the worker threads and child processes that Klamm
// starts. By default they inherit the flags of the parent program, but some of those flags make
// sense only for the parent's own entry point.

/** Spread this into the options of `new Worker`, `new Piscina`, `fork` or `spawn`. */
export interface LaunchOptions {
  readonly execArgv?: string[]
  readonly env?: Record<string, string>
}

interface Host {
  readonly execArgv: readonly string[]
  readonly env: Readonly<Record<string, string | undefined>>
}

/**
 * One Node.js flag. `name` is normalized to use dashes instead of underscores. `args` is the flag
 * as it was written, for example `['--require', 'x.js']`.
 */
interface Flag {
  readonly name: string
  readonly args: readonly string[]
}

/**
 * The flags that we remove from NODE_OPTIONS for a child process. They would make the child refuse
 * to load its entry file, wait for a debugger, compete for the parent's inspector port, or start in
 * watch mode.
 */
const hostOnly = /^--(input-type|entry-url|debug-port|inspect(-.+)?|watch(-.+)?)$/

/**
 * The flags that we may pass to `new Worker`, with or without a `no-` prefix. V8 flags and
 * process-wide flags are not listed, because `new Worker` would throw. A worker thread is subject
 * to V8 flags and process-wide flags anyway.
 */
const perThread = [
  /^(r|require|import|(experimental-)?loader|C|conditions|preserve-symlinks(-main)?)$/,
  /^(experimental-)?(strip-types|transform-types|require-module|detect-module|package-map)$/,
  /^(enable-source-maps|addons|global-search-paths|frozen-intrinsics|unhandled-rejections)$/,
  /^((trace-|redirect-)?warnings|disable-warning|(pending-|throw-|trace-)?deprecation)$/,
  /^(tls-(min|max)-v1\.\d|tls-keylog|trace-tls|dns-result-order|network-family-autoselection)$/,
  /^(use-env-proxy|network-family-autoselection-attempt-timeout)$/,
  /^((experimental-)?permission|allow-(addons|child-process|fs-read|fs-write|net|wasi|worker))$/,
]

/**
 * Returns the options for starting a worker thread or a child process.
 * - A job thread inherits the flags of the parent program. The exception is `--input-type`, which
 *   would make Node.js refuse to load the thread's entry file.
 * - Any other thread runs only Klamm's code, so it also omits the application's preloads.
 * - A process inherits no command-line flags. It does inherit NODE_OPTIONS, except for flags such
 *   as `--inspect` and `--watch`.
 */
export function launchOptions(
  kind: 'thread' | 'job thread' | 'process',
  host: Host = process,
): LaunchOptions {
  const inEnvironment = flagsIn(splitOptions(host.env.NODE_OPTIONS ?? ''))
  if (kind === 'process') {
    const kept = inEnvironment.filter(({ name }) => !hostOnly.test(name))
    return { execArgv: [], env: environmentWith(kept, host) }
  }
  const onCommandLine = flagsIn(host.execArgv)
  const all = [...onCommandLine, ...inEnvironment]
  // By default, a worker thread inherits all flags of its parent. Keep that default unless we must
  // remove one. The code below passes on only the flags that we know a worker thread
  // accepts, so it could drop a useful flag.
  const isOmitted = (flag: Flag): boolean =>
    flag.name === '--input-type' || (kind === 'thread' && isForApplication(flag, host))
  if (!all.some(isOmitted)) return {}
  const isKept = (flag: Flag): boolean => isPerThread(flag) && !isOmitted(flag)
  return {
    execArgv: onCommandLine.filter(isKept).flatMap(({ args }) => args),
    env: environmentWith(inEnvironment.filter(isKept), host),
  }
}

/** What to add to the error of a thread that has failed to start; empty without a preload. */
export function preloadHint(host: Host = process): string {
  const flags = flagsIn([...host.execArgv, ...splitOptions(host.env.NODE_OPTIONS ?? '')])
  if (!flags.some(flag => preloads.test(flag.name) && !isForApplication(flag, host))) return ''
  return (
    "; the modules of --require and --import also run in Klamm's threads. If one of them has " +
    'failed, let it do its work only if isMainThread of node:worker_threads is true'
  )
}

/** Whether Klamm's own threads start without one of this thread's preloads. */
export function omitsPreloads(host: Host = process): boolean {
  const flags = flagsIn([...host.execArgv, ...splitOptions(host.env.NODE_OPTIONS ?? '')])
  return flags.some(flag => isForApplication(flag, host))
}

const preloads = /^(-r|--require|--import|--(experimental-)?loader)$/

/**
 * Whether a flag loads something like tsx or a tracing agent, which would cost each thread a second
 * and open its ports again. Without Yarn's Plug'n'Play a thread would find no package, and a few
 * inline lines that neither register a loader nor listen cost nothing.
 */
function isForApplication({ name, args }: Flag, host: Host): boolean {
  if (!preloads.test(name) || /^(1|true)$/.test(host.env.KLAMM_THREAD_PRELOADS ?? '')) return false
  const module = args[1] ?? args[0]?.slice(name.length + 1) ?? ''
  if (module.startsWith('data:')) return /register|listen/.test(module)
  return !/\.pnp\.(c?js|loader\.mjs)$/.test(module)
}

function isPerThread({ name }: Flag): boolean {
  const bare = name.replace(/^--?(no-)?/, '')
  return perThread.some(pattern => pattern.test(bare))
}

/**
 * Groups each flag in `args` with the values that follow it. An argument that starts with a dash is
 * always a flag. In Node.js, a value given as a separate argument cannot start with a dash.
 */
function flagsIn(args: readonly string[]): Flag[] {
  const flags: { name: string; args: string[] }[] = []
  for (const arg of args) {
    const [name = ''] = arg.split('=', 1)
    if (arg.startsWith('-')) flags.push({ name: name.replaceAll('_', '-'), args: [arg] })
    else flags.at(-1)?.args.push(arg)
  }
  return flags
}

/**
 * Splits NODE_OPTIONS into arguments. Spaces separate arguments, except within double quotes.
 * Within the quotes, a backslash escapes the next character.
 */
function splitOptions(text: string): string[] {
  const args = text.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/gs) ?? []
  return args.map(arg => {
    return arg.replaceAll(/"((?:\\.|[^"\\])*)"/gs, (_, inner) => inner.replaceAll(/\\(.)/gs, '$1'))
  })
}

function quoted(arg: string): string {
  return /[ "]/.test(arg) ? `"${arg.replaceAll(/["\\]/g, '\\$&')}"` : arg
}

function environmentWith(flags: readonly Flag[], host: Host): Record<string, string> {
  const env: Record<string, string> = {}
  for (const [name, value] of Object.entries(host.env)) if (value !== undefined) env[name] = value
  delete env.NODE_OPTIONS
  // `node --watch` sets this variable. A child that inherited it would report every import to its
  // parent over the IPC channel.
  delete env.WATCH_REPORT_DEPENDENCIES
  if (flags.length > 0) env.NODE_OPTIONS = flags.flatMap(({ args }) => args.map(quoted)).join(' ')
  return env
}
