// An ordinary program that runs a cluster with `startCluster`, and sets no flag of V8. It is plain
// JavaScript, because the last release is also measured on older Node versions.
// Arguments: the package's directory, the spec as JSON, and the MB of live objects to keep.

const { getHeapStatistics } = require('node:v8')
const { createRequire } = require('node:module')

const [directory, spec, heapMb] = process.argv.slice(2)
const { startCluster } = createRequire(`${directory}/`)('klamm')

// Small linked objects, as in a cache: a full collection has to visit each.
const orders = new Map()
globalThis.orders = orders
const endBytes = getHeapStatistics().used_heap_size + 1e6 * Number(heapMb)
while (getHeapStatistics().used_heap_size < endBytes) {
  for (let i = 0, id = orders.size; i < 1_000; i++, id++)
    orders.set(id, {
      id,
      customer: { id },
      items: [{ id, count: 1 }],
      previous: orders.get(id - 1),
    })
}

startCluster(JSON.parse(spec)).then(cluster => {
  setInterval(() => {}, 3_600_000)
  process.once('SIGTERM', () => cluster.close().finally(() => process.exit()))
})
