// A service with an exact saga, which the test bundles, minifies and starts twice on one directory.
// The first process runs the job up to its wait; the second replays it, fails it and undoes it.
//
//   node saga.mjs MODE DIRECTORY first|second

import { changes, snapshot } from './globals.mjs'

const before = snapshot()
const { startBroker } = await import('klamm')
const { defineQueue, typed, UnrecoverableError } = await import('klamm/queue')

const [mode, dataDirectory, phase] = process.argv.slice(2)

// The minifier removes both names, and the first class matches the errors of the second too.
class Declined extends Error {}
class Expired extends Declined {
  constructor(month) {
    super('the card has expired')
    this.month = month
  }

  get advice() {
    return `renew after ${this.month}`
  }
}

const broker = await startBroker({ mode, dataDirectory, logLevel: 'error' })
const orders = defineQueue('orders', {
  client: broker.client(),
  errors: { Declined, Expired },
  jobs: { order: { signals: { withdrawn: typed(), packed: typed() } } },
})

const effects = []
const paths = new Set()
let openRuns = 0
let onWaiting
const waiting = new Promise(resolve => {
  onWaiting = resolve
})

function act(effect, outcome) {
  effects.push(effect)
  if (outcome instanceof Error) throw outcome
  return outcome
}

async function order(job, { step, onRunEnd }) {
  openRuns += 1
  onRunEnd(() => {
    openRuns -= 1
  })
  const { until } = await step.run('reserve', () => act('reserve', { until: new Date(0) }), {
    undo: reserved => act(`release ${reserved.until.getUTCFullYear()}`),
  })
  const error = await step.run('card', () => act('card', new Expired(7))).catch(error => error)
  await job.write('card declined')
  const winner = await Promise.race([
    step.waitForEvent('withdrawn').then(() => 'withdrawn'),
    step.run('invoice', () => act('invoice', 'invoiced'), { undo: () => act('credit') }),
  ])
  const packed = step.waitForEvent('packed')
  paths.add([until.getUTCFullYear(), error instanceof Declined, error.advice, winner].join())
  onRunEnd(onWaiting)
  await packed
  await step.run('ship', () => act('ship', new UnrecoverableError('no such address')))
}

const report = {}
if (phase === 'first') {
  await orders.add('order', undefined, { jobId: 'o1' })
  await orders.worker({ order })
  await waiting
} else {
  // The loser of the race has ended too when the replay starts.
  for (const name of ['withdrawn', 'packed']) await orders.signal('o1', name, true)
  await orders.worker({ order })
  report.end = await orders.waitUntilFinished('o1').catch(error => error.code)
  report.undo = (await orders.getJob('o1')).undo?.state
  report.output = []
  for await (const { value } of orders.output('o1', { follow: false })) report.output.push(value)
}
await orders.close()
await broker.close()
const changed = changes(before, snapshot())
console.log(JSON.stringify({ ...report, effects, paths: [...paths], openRuns, changed }))
