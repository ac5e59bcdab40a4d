// The smoke test of every platform. Each run does the step that its first argument names, in the
// current directory, and prints `STEP: ok`.

import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { pathToFileURL } from 'node:url'
import { startBroker, startCluster, string } from 'klamm'
import { startTestCluster } from 'klamm/testing'

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const textOf = codec => `${codec} `.repeat(20_000)
const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 1 }
/** An emulator on a busy machine is slow. */
const patient = { timeoutMs: 120_000 }

async function start(options) {
  const cluster = await startCluster({ zones: 1, config, ...options })
  await cluster.ready()
  return cluster
}

async function writeRecords(kafka) {
  await kafka.admin().createTopics({ topics: [{ topic: 'texts', numPartitions: 1 }] })
  for (const compression of codecs) {
    const producer = kafka.producer({ value: string(), compression })
    await producer.send({ topic: 'texts', messages: [{ value: textOf(compression) }] })
  }
}

async function checkRecords(kafka) {
  const options = { topics: ['texts'], fromBeginning: true, value: string() }
  const consumer = kafka.consumer({ ...options, groupId: `reader-${Math.random()}` })
  const left = [...codecs]
  for await (const { value } of consumer.messages()) {
    const codec = left.shift()
    assert.ok(value === textOf(codec), `the record in ${codec} has changed`)
    if (left.length === 0) break
  }
  assert.deepEqual(left, [])
}

/** Runs the job that waits in a queue, whose data is its name. */
async function runJob(kafka, name) {
  const queue = await kafka.queue(name)
  queue.worker(({ data }) => `done ${data}`)
  assert.equal(await queue.waitUntilFinished('waiting'), `done ${name}`)
}

async function addJob(kafka, name) {
  await (await kafka.queue(name)).add('job', name, { jobId: 'waiting' })
}

const steps = {
  /** Ends as a crash does. */
  async write() {
    const kafka = (await start({ dataDirectory: 'my data' })).client()
    await writeRecords(kafka)
    for (const name of ['now', 'restart', 'restore']) await addJob(kafka, name)
    await runJob(kafka, 'now')
    await assert.rejects(start({ dataDirectory: 'my data' }), /another process uses|in use/)
    writeSync(1, 'write: ok\n')
    process.kill(process.pid, 'SIGKILL')
  },

  /** A graceful close makes a restore point. */
  async restart() {
    mkdirSync('backup', { recursive: true })
    const backup = pathToFileURL('backup').href
    const cluster = await start({ dataDirectory: 'my data', backup })
    await checkRecords(cluster.client())
    await runJob(cluster.client(), 'restart')
    await cluster.close()
  },

  async restored() {
    const cluster = await start({ dataDirectory: 'restored' })
    await checkRecords(cluster.client())
    await runJob(cluster.client(), 'restore')
    await cluster.close()
  },

  async 'test-cluster'() {
    const cluster = await startTestCluster()
    const queue = await cluster.client().queue('reports')
    queue.worker(() => 'done')
    await queue.add('report', null, { jobId: 'later', delay: 3_600_000 })
    await cluster.kill(1)
    await cluster.clock.advance('2h')
    await cluster.waitForJob(queue, 'later', 'completed', patient)
    await cluster.close()
  },

  /** A broker is killed in each mode. Its temporary files are deleted in the end. */
  async modes() {
    const temporary = () => readdirSync(tmpdir()).filter(name => name.startsWith('klamm.'))
    for (const mode of ['inline', 'worker', 'process']) {
      for (const options of [{}, { dataDirectory: `data-${mode}`, durability: 'os' }]) {
        const cluster = await start({ mode, ...options })
        await writeRecords(cluster.client())
        await addJob(cluster.client(), 'kept')
        await cluster.kill(1)
        await cluster.restart(1)
        await checkRecords(cluster.client())
        await runJob(cluster.client(), 'kept')
        await cluster.close()
        assert.deepEqual(temporary(), [])
      }
    }
  },

  async service() {
    for (const act of [addJob, runJob]) {
      const broker = await startBroker({ dataDirectory: 'service' })
      await broker.ready()
      await act(broker.client(), 'kept')
      await broker.close()
    }
  },

  async 'needs-wsl'() {
    const { ProvisionedCluster } = await import('klamm/provision')
    const { startMsk } = await import('klamm/msk')
    assert.throws(() => new ProvisionedCluster('home', 'orders'), /use WSL/)
    await assert.rejects(startMsk(), /use WSL/)
    const cluster = await start({ mode: 'process' })
    assert.throws(() => cluster.pause(1), /use WSL/)
    await cluster.close()
  },
}

const [step] = process.argv.slice(2)
await steps[step]()
console.log(`${step}: ok`)
