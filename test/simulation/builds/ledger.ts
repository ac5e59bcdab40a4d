// What the application has meant and done. It stands for its database, and knows nothing of Klamm.

import { present } from '@klamm/base'
import { Violation } from '../violation.ts'

export interface Work {
  readonly number: number
  /** `declined` and `cancelled` are orders that are meant to be undone. */
  kind: 'job' | 'event' | 'order' | 'declined' | 'cancelled'
  readonly name: string
  /** Set once the cluster has acknowledged it. */
  id?: string
  isDone: boolean
  /** Nothing is promised for it, because code skips it. */
  isExempt: boolean
  hasMetBug: boolean
  /** The effects of the steps whose results its handler has seen. */
  readonly finished: Set<string>
  readonly undone: Set<string>
}

export class Ledger {
  readonly all: Work[] = []
  /** The job ids of the ticks that have run, and of those that must. */
  readonly ticks = new Set<string>()
  readonly dueTicks = new Set<string>()
  /** The first one that a handler has noticed. */
  violation: Violation | undefined
  readonly #offsets = new Map<string, number>()

  add(kind: Work['kind'], name: string): Work {
    const flags = { isDone: false, isExempt: false, hasMetBug: false }
    const work: Work = {
      number: this.all.length,
      kind,
      name,
      ...flags,
      finished: new Set(),
      undone: new Set(),
    }
    this.all.push(work)
    return work
  }

  get(number: number): Work {
    return present(this.all[number], 'a handler gets only what was sent')
  }

  failByBug(work: Work): never {
    work.hasMetBug = true
    throw new TypeError('a bug of this build')
  }

  ran(work: Work, effect: string): void {
    if (work.finished.has(effect))
      this.violation ??= new Violation('DEPLOY-2', `${textOf(work)} has repeated ${effect}`)
  }

  inOrder(work: Work, key: string, offset: number): void {
    if (offset < (this.#offsets.get(key) ?? 0) && !work.isExempt)
      this.violation ??= new Violation('DEPLOY-3', `${textOf(work)} was overtaken, but is not late`)
    this.#offsets.set(key, offset)
  }
}

export function textOf({ kind, name, number, id }: Work): string {
  return `the ${kind} ${name} ${number} (${id})`
}
