// A queue worker on Klamm's client. See programs.ts for its arguments and output. It also prints
// `confirmed` when the broker has stored a completion, and `hold` for a job that it never finishes.

import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, string, UnrecoverableError } from '@klamm/client'

const [brokers = '', name = ''] = process.argv.slice(2)
const kafka = new Kafka({ brokers, logger: 'error' })
const queue = await kafka.queue(name, { create: false, data: string() })

function print(event: string, data: string, timeMs = Date.now()): void {
  console.log(event, data.split(' ')[0], timeMs)
}

const worker = queue.worker(
  async ({ data, attemptsMade }) => {
    const [startMs, kind] = [Date.now(), data.split(' ')[1]]
    if (kind === 'endless') {
      print('hold', data)
      await new Promise(() => {})
    }
    // Delay, so that jobs are in progress when the worker is killed.
    await sleep(Math.random() * 20)
    const isFailure = kind === 'failing' || (kind === 'flaky' && attemptsMade === 0)
    print(kind === 'invalid' ? 'reject' : isFailure ? 'release' : 'accept', data, startMs)
    if (kind === 'invalid') throw new UnrecoverableError('an invalid job')
    if (isFailure) throw new Error('a failing job')
  },
  { concurrency: 20 },
)
worker.on('completed', job => print('confirmed', job.data))
worker.on('error', error => console.error(error))
await worker.waitUntilReady()
print('ready', '-1')
