// Built-in modules loaded lazily, because they slow startup.

interface LazyModules {
  readonly child_process: typeof import('node:child_process')
  readonly cluster: typeof import('node:cluster')
  readonly http: typeof import('node:http')
  readonly net: typeof import('node:net')
  readonly tls: typeof import('node:tls')
}

/**
 * Loads the module on first use. `import` would load it at startup. For `node:http`, `import` would
 * also load the fetch and WebSocket clients, which take longer to load than everything else.
 */
export function nodeModule<Name extends keyof LazyModules>(name: Name): LazyModules[Name] {
  return process.getBuiltinModule(`node:${name}`) as LazyModules[Name]
}
