// A handler whose steps have values that a copy between threads would change.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Job, JobContext } from '@klamm/client'

class Money {
  readonly #cents = 1_250
  toJSON(): string {
    return `${this.#cents} cents`
  }
}

export default async function handle(_: Job, { step }: JobContext): Promise<unknown> {
  const values = [new Money(), Buffer.from('hi'), new URL('a:b'), { skipped() {} }, 1n]
  const results = await Promise.all([
    ...values.map((value, i) => step.run(`${i}`, () => value).catch(({ code }) => code)),
    step.invoke('echo', 'echo', { price: new Money(), link: new URL('a:b') }),
  ])
  // The job is suspended meanwhile, and has to be woken.
  await Promise.race([step.waitForEvent('never'), step.sleep('short', 1)])
  await sleep(200)
  return results
}
