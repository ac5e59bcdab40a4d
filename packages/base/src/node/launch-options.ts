// The Node.js flags and environment of every worker thread and child process that Klamm starts.
// Both inherit flags from the host program by default, including flags that only make sense for the
// host's own entry point.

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
 * A Node.js flag: its name in dashed form, and the arguments that make up the flag and its value.
 */
interface Flag {
  readonly name: string
  readonly args: readonly string[]
}

/**
 * Flags to remove from a child process's NODE_OPTIONS. A child that inherited these flags would
 * reject its entry file, wait for a debugger, compete for the host's inspector port, or become a
 * file watcher.
 */
const hostOnly = /^--(input-type|entry-url|debug-port|inspect(-.+)?|watch(-.+)?)$/

/**
 * Flags that apply per thread, including their `no-` forms. `new Worker` throws when it is given a
 * V8 flag or a process-wide flag explicitly; those flags apply to every thread anyway.
 */
const perThread = [
  /^(r|require|import|(experimental-)?loader|C|conditions|preserve-symlinks(-main)?)$/,
  /^(experimental-)?(strip-types|transform-types|require-module|detect-module|package-map)$/,
  /^(enable-source-maps|addons|global-search-paths|frozen-intrinsics|unhandled-rejections)$/,
  /^((trace-|redirect-)?warnings|disable-warning|(pending-|throw-|trace-)?deprecation)$/,
  /^(tls-(min|max)-v1\.\d|tls-keylog|trace-tls|dns-result-order|network-family-autoselection)$/,
  /^((experimental-)?permission|allow-(addons|child-process|fs-read|fs-write|net|wasi|worker))$/,
]

/**
 * Returns the options for launching a worker thread or child process. A thread inherits the flags
 * of the host program, except for `--input-type`, which makes Node.js refuse to load an entry file.
 * A process inherits none of the host's command-line flags. It inherits NODE_OPTIONS, minus the
 * flags that concern only the host.
 */
export function launchOptions(kind: 'thread' | 'process', host: Host = process): LaunchOptions {
  const inEnvironment = flagsIn(splitOptions(host.env.NODE_OPTIONS ?? ''))
  if (kind === 'process') {
    const kept = inEnvironment.filter(({ name }) => !hostOnly.test(name))
    return { execArgv: [], env: environmentWith(kept, host) }
  }
  const onCommandLine = flagsIn(host.execArgv)
  const all = [...onCommandLine, ...inEnvironment]
  // Unless `--input-type` must be removed, pass no options. Node then gives the worker thread
  // exactly the flags of the host program, including any that the `perThread` list does not cover.
  if (!all.some(({ name }) => name === '--input-type')) return {}
  return {
    execArgv: onCommandLine.filter(isPerThread).flatMap(({ args }) => args),
    env: environmentWith(inEnvironment.filter(isPerThread), host),
  }
}

function isPerThread({ name }: Flag): boolean {
  const bare = name.replace(/^--?(no-)?/, '')
  return perThread.some(pattern => pattern.test(bare))
}

/**
 * Groups the arguments into flags. In Node.js, a flag's value that is given as a separate argument
 * cannot start with a dash, so every argument that starts with a dash is a flag.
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
