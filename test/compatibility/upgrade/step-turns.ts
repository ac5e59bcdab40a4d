// Passes jobs with steps between a worker of the last release and one of this checkout, in every
// order, so that each reads the values, errors, output and undos that the other has stored.

import assert from 'node:assert/strict'
import type { JobHandler, Kafka, Queue } from '@klamm/client'
import { eventually } from '../../integration/eventually.ts'

const turns = [0, 1, 2]

class Declined extends Error {
  readonly code = 'NO_FUNDS'
}

function handlerWith(effects: string[]): JobHandler {
  return async (job, { step }) => {
    const seen: unknown[] = []
    for (const turn of turns) {
      const fail = (name: string, thrown: unknown) =>
        step
          .run(`${name} ${turn}`, () => Promise.reject(effects.push(`${name} ${turn}`) && thrown))
          .catch(error => error)
      const [error, status] = [await fail('card', new Declined()), await fail('bank', 402)]
      const book = () => effects.push(`book ${turn}`) && new Date(0)
      const undo = () => effects.push(`undo ${turn}`)
      const booked = step.run(`book ${turn}`, book, { undo })
      const at = await Promise.race([step.sleep(`late ${turn}`, '1h'), booked])
      seen.push([error instanceof Declined, error.code, status, at])
      await job.write(turn)
      await step.waitForEvent(`go ${turn}`)
    }
    return seen
  }
}

/** Each bit of `order` chooses the worker of one turn. The last one completes or undoes the job. */
async function passOn(queues: readonly Queue[], order: number, cancels: boolean): Promise<void> {
  const queue = queues[0] as Queue
  const { id } = await queue.add('order', order)
  const effects: string[] = []
  const start = (turn: number) =>
    (queues[(order >> turn) & 1] as Queue).worker(handlerWith(effects), { errors: { Declined } })
  for (const turn of turns) {
    if (turn > 0) await queue.signal(id, `go ${turn - 1}`)
    await using _ = start(turn)
    const waits = async () => {
      const { state, steps = [] } = (await queue.getJob(id)) ?? {}
      return (state === 'suspended' && steps.some(({ name }) => name === `go ${turn}`)) || undefined
    }
    await eventually(waits, `turn ${turn} in the order ${order}`)
  }
  await (cancels ? queue.cancel(id) : queue.signal(id, 'go 2'))
  await using _ = start(turns.length)
  const result = await queue.waitUntilFinished(id).catch(error => error.code)
  const seen = turns.map(() => [true, 'NO_FUNDS', 402, new Date(0).toJSON()])
  assert.deepEqual(result, cancels ? 'ERR_JOB_CANCELLED' : seen, `the result of order ${order}`)
  assert.deepEqual(effects, [
    ...turns.flatMap(turn => [`card ${turn}`, `bank ${turn}`, `book ${turn}`]),
    ...(cancels ? turns.toReversed().map(turn => `undo ${turn}`) : []),
  ])
  const written: unknown[] = []
  for await (const { value } of queue.output(id, { follow: false })) written.push(value)
  assert.deepEqual(written, turns)
}

export async function passJobsBetween(current: Kafka, released: Kafka): Promise<void> {
  await using own = await current.queue('upgrade-turns', { attempts: 1 })
  await using other = await released.queue('upgrade-turns', { attempts: 1 })
  for (let order = 0; order < 2 ** (turns.length + 1); order++)
    for (const cancels of [false, true]) await passOn([own, other], order, cancels)
}
