// Modules of Node that a start should not wait for, or of which not every version has all.

interface Late {
  readonly child_process: typeof import('node:child_process')
  readonly cluster: typeof import('node:cluster')
  readonly http: typeof import('node:http')
  readonly net: typeof import('node:net')
  readonly sqlite: typeof import('node:sqlite')
  readonly tls: typeof import('node:tls')
}

/**
 * The module, loaded when this is called first. `import` would load it at the start, and of
 * `node:http` also the clients for fetch and web sockets, which takes longer than all the rest.
 */
export function nodeModule<Name extends keyof Late>(name: Name): Late[Name] {
  return process.getBuiltinModule(`node:${name}`) as Late[Name]
}
