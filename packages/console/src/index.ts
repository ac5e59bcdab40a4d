// @klamm/console: the web console.

export type { ConsoleEnv } from './server/context.ts'
