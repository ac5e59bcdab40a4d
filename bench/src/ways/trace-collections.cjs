// A preload that makes V8 print the collections of all threads. Broker processes inherit only
// NODE_OPTIONS, which does not allow --trace-gc.

const { readdirSync, writeSync } = require('node:fs')
const { setFlagsFromString } = require('node:v8')
const { isMainThread } = require('node:worker_threads')

if (isMainThread) {
  setFlagsFromString('--trace-gc')
  // Before the program runs, the other threads are V8's helpers. Older Nodes do not name them.
  const helpers = readdirSync('/proc/self/task').filter(id => id !== `${process.pid}`)
  writeSync(1, `V8 helpers: ${helpers.map(id => `${process.pid}/task/${id}`).join(' ')}\n`)
}
