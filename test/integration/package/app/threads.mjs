// Runs three brokers in threads, and nothing else. Prints their addresses, and ends with its input.

import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { startCluster } from 'klamm'

const cluster = await startCluster({
  ...{ zones: 3, mode: 'worker', durability: 'os', dataDirectory: 'data', port: 0 },
  // The default depends on the machine.
  ...{ memory: '1GiB', logLevel: 'error' },
})
await cluster.ready()
writeSync(1, `ready ${cluster.bootstrapServers.join()}\n`)
await once(process.stdin.resume(), 'end')
await cluster.close()
