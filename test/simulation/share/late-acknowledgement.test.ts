import { expect, test } from 'vitest'
import { runLateAcknowledgement } from './late-acknowledgement.ts'

test('an acknowledgement that arrives after its lock has expired has no effect', async () => {
  const { failure, events } = await runLateAcknowledgement(1)
  expect(failure).toBeUndefined()
  const steps = events.map(({ type, deliveryCount }) => `${type} ${deliveryCount}`)
  expect(steps).toEqual(['deliver 1', 'deliver 2', 'accept 2'])
})
