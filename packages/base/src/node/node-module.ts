// Built-in modules loaded lazily, because they slow startup.

interface LazyModules {
  readonly child_process: typeof import('node:child_process')
  readonly cluster: typeof import('node:cluster')
  readonly http: typeof import('node:http')
  readonly https: typeof import('node:https')
  readonly net: typeof import('node:net')
  readonly tls: typeof import('node:tls')
}

/**
 * Loads a built-in module on first use, whereas `import` would load it at startup. Importing
 * `node:http` is especially slow, because that also loads the fetch and WebSocket clients.
 */
export function nodeModule<Name extends keyof LazyModules>(name: Name): LazyModules[Name] {
  return process.getBuiltinModule(`node:${name}`) as LazyModules[Name]
}
