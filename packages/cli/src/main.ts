#!/usr/bin/env node
// The klamm command. One file per command in commands/.

import { openCompileCache } from '@klamm/base/compile-cache'

// Before anything else is loaded: a start from source is three times faster with it.
openCompileCache()
// LMDB flushes, file deletion and compression share this pool; read at the pool's first use.
process.env.UV_THREADPOOL_SIZE ??= '16'

/** `consume` manages standard output itself, and shows that by an error listener of its own. */
const isOutputManaged = (): boolean => process.stdout.listenerCount('error') > 1

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isOutputManaged()) return
  // The reader has gone, as `head` does when it has enough: the same as Ctrl-C.
  if (error.code === 'EPIPE') process.kill(process.pid, 'SIGINT')
  else {
    process.stderr.write(`klamm: cannot write to standard output: ${error.message}\n`)
    process.exit(1)
  }
})
// A notice that cannot be written must not keep the command from finishing its work.
process.stderr.on('error', () => {})

// What Node says of a program that ends while it waits for something.
process.exitCode = 13
void import('./run.ts').then(async ({ run }) => {
  process.exitCode = await run(process.argv.slice(2))
  // The command has given up on this write, which would keep the process alive.
  if (isOutputManaged() && process.stdout.writableLength > 0) process.exit()
})
