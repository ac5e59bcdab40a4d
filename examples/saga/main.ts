// Books three trips. The bookings of a trip that fails or is cancelled are undone.

import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster, UnrecoverableError } from 'klamm'
import { defineQueue, typed } from 'klamm/queue'

/** Stands in for the airline, the bank and the hotel. With a key, each call is safe to repeat. */
const bookings = new Set<string>()
/** A frozen worker's call can arrive after its undo, so a released key stays closed. */
const released = new Set<string>()

function book(key: string): void {
  if (released.has(key)) throw new UnrecoverableError(`${key} was already released`)
  bookings.add(key)
  console.log(`booked ${key}`)
}

function release(key: string): void {
  released.add(key)
  if (bookings.delete(key)) console.log(`released ${key}`)
}

await using cluster = await startCluster({ zones: 1, durability: 'memory' })
const shared = { client: cluster.client() } as const
const trips = defineQueue('trips', {
  ...shared,
  jobs: { trip: { data: typed<{ card: string }>() } },
})
const hotels = defineQueue('hotels', {
  ...shared,
  jobs: { hotel: { signals: { confirmed: typed<true>() } } },
})

/** A call that throws may have booked, as when its response is lost, so it is undone too. */
const undoOf = (key: string) => ({ undo: () => release(key), undoOnError: true })

await hotels.worker(async ({ id }, { step }) => {
  await step.run('room', () => book(`${id}/room`), undoOf(`${id}/room`))
  const isConfirmed = await step.waitForEvent('confirmed', { timeout: 86_400_000 })
  if (!isConfirmed) throw new UnrecoverableError('the hotel did not confirm')
})

await trips.worker(async ({ id, data }, { step }) => {
  const pay = (): void => {
    if (data.card === 'expired') throw new UnrecoverableError('the card was declined')
    book(`${id}/payment`)
  }
  await step.run('flight', () => book(`${id}/flight`), undoOf(`${id}/flight`))
  await step.run('payment', pay, undoOf(`${id}/payment`))
  await step.invoke('hotel', hotels.jobs.hotel, undefined, { jobId: id })
})

const cards = { rome: 'valid', oslo: 'expired', lima: 'valid' }
for (const [jobId, card] of Object.entries(cards)) await trips.add('trip', { card }, { jobId })
while (!bookings.has('rome/room') || !bookings.has('lima/room')) await sleep(50)
await hotels.signal('rome', 'confirmed', true)
await trips.cancel('lima', { children: true })

// A cancelled trip does not wait for the undo of its hotel.
await hotels.waitUntilFinished('lima').catch(() => {})
for (const id of Object.keys(cards)) {
  await trips.waitUntilFinished(id).catch(() => {})
  console.log(`${id} is ${(await trips.getJob(id))?.state}`)
}
console.log(`left: ${[...bookings].join(', ')}`)
await Promise.all([trips.close(), hotels.close()])
