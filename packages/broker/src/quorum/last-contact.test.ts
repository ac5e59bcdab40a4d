import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { LastContact } from './last-contact.ts'

test('old packets after a freeze are no contact, and only a loss and its end are stored', async () => {
  const world = new SimWorld({ seed: 1 })
  const { clock } = world.node('a').start()
  const stored: unknown[] = []
  const contact = new LastContact(clock, {
    get: () => undefined,
    set: async (_, value) => void stored.push(value),
  })
  const firstMs = Math.floor(clock.wallMs())
  contact.heard()
  await world.scheduler.runFor(10_000)
  for (let i = 0; i < 40; i++) contact.heard()
  contact.lost()
  for (let i = 0; i < 40; i++) await world.scheduler.runFor(250).then(() => contact.heard())
  expect(stored).toEqual([firstMs, false])
  expect(contact.wallMs).toBe(Math.floor(clock.wallMs()))
})
