// A BullMQ program that knows nothing of Klamm, unless it gets the argument `own-broker`.

const { once } = require('node:events')
const { Queue, QueueEvents, Worker } = require('bullmq')
const plugin = require(require('node:path').join(__dirname, 'node_modules', 'plugin'))

// No Redis listens here.
const options = { connection: { path: `${__dirname}/no-redis.sock` } }
const early = new plugin.Queue('results', options)
const added = early.add('second copy', {})

async function main() {
  const broker = process.argv.includes('own-broker')
    ? await require('klamm').startBroker({ dataDirectory: 'own' })
    : undefined
  await added
  for (const name of ['process', 'thread']) {
    const [queue, events] = [new Queue(name, options), new QueueEvents(name, options)]
    const sandboxed = { ...options, useWorkerThreads: name === 'thread' }
    const worker = new Worker(name, `${__dirname}/preloaded-processor.cjs`, sandboxed)
    await (await queue.add(name, options)).waitUntilFinished(events)
    for (const each of [worker, events, queue]) await each.close()
  }
  const signalled = once(process, 'SIGTERM')
  const run = async ({ name }) => {
    console.log(name)
    if (name !== 'thread') return
    process.kill(process.pid, 'SIGTERM')
    await once(worker, 'closing')
  }
  const worker = new Worker('results', run, options)
  await signalled
  await worker.close()
  console.log(await early.getCompletedCount(), process.listenerCount('SIGTERM'))
  await early.close()
  await broker?.close()
}

void main()
