// @klamm/console: the web console, on a port of its own or as a request handler.

export { createConsole, type WebConsole } from './server/console.ts'
export { type ConsoleServer, type ConsoleServerOptions, startConsole } from './server/listen.ts'
export type { ConsoleOptions, ConsoleRegistryOptions } from './server/options.ts'
