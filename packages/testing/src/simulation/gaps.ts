// Decides what the passing runs of one `simulate` call have left untested.

import type { Aim } from './aim.ts'
import type { RunFaults } from './run-faults.ts'

const advice = {
  untouched: 'no fault touched the program: start it with world.program, and give it work',
  unrecovered: 'a run ended before its program had recovered: await world.heal() first',
  'missing-job': 'an interrupted job never ran again: wait for it with world.until',
}
const maxShown = 10

export class Gaps {
  /** By the name that `acceptGaps` takes. */
  readonly #found = new Map<string, string>()
  #isTouched = false
  #aimsKills = false

  add({ injected, programCount, plan, isRecovering, missingJobs }: RunFaults): void {
    const hasPrograms = programCount > 0
    this.#aimsKills ||= hasPrograms && plan.kinds.includes('kill')
    // The faults of brokers count only if no listed fault is for programs.
    const mayAim = hasPrograms && plan.kinds.some(kind => kind !== 'fail')
    this.#isTouched ||= injected.some(id => !(mayAim && id.startsWith('broker')))
    if (isRecovering) this.#found.set('unrecovered', advice.unrecovered)
    else if (missingJobs.size > 0) this.#found.set('missing-job', advice['missing-job'])
  }

  /** Each with what to change. */
  describe({ points }: Aim, accepted: readonly string[]): string[] {
    const found = new Map(this.#found)
    const all = [...points.values()]
    const hit = new Set(all.filter(({ isHit }) => isHit).map(({ handler }) => handler))
    // A kill fits every point, and one at a random time shows nothing if the program has no work.
    if (this.#aimsKills ? hit.size === 0 : !this.#isTouched)
      found.set('untouched', advice.untouched)
    else if (this.#aimsKills) {
      const remedy = 'raise seeds, or give it work before world.heal()'
      for (const { handler } of all)
        if (!hit.has(handler)) found.set(handler, `no fault struck ${handler}: ${remedy}`)
    }
    return [...found]
      .filter(([name]) => !accepted.includes(name))
      .slice(0, maxShown)
      .map(([name, text]) => `${text}. To accept this gap, add '${name}' to acceptGaps`)
  }
}
