// A minimal state machine that adds up numbers. Used to test the coordinator runtime.

import { answer, type Instant, type Outcome, type ReplyTo } from '../runtime/core/outcome.ts'
import type { Machine } from '../runtime/core/shard.ts'

export interface CounterOperation {
  /** `arm` sets a timer that adds 100 after `amount` ms; `bug` makes `decide` throw. */
  readonly kind: 'add' | 'read' | 'readAppended' | 'arm' | 'bug'
  readonly amount: number
  readonly replyTo?: ReplyTo<number> | undefined
}

interface CounterChange {
  readonly touched: number
}

type CounterOutcome = Outcome<CounterOperation, number, CounterChange>

const nothing: CounterOutcome = {
  records: [],
  changes: [],
  answers: [],
  timers: [],
  waitsForAppended: false,
}

export class Counter implements Machine<CounterOperation, number, CounterChange> {
  appended = 0
  committedSum = 0
  touched = 0

  decide({ kind, amount, replyTo }: CounterOperation, at: Instant): CounterOutcome {
    if (kind === 'bug') throw new Error('a bug in the machine')
    const sum = kind === 'read' ? this.committedSum : this.appended
    const timer = { key: 'tick', deadlineMs: at.nowMs + amount, operation: add(100) }
    return {
      records: kind === 'add' ? [amount] : [],
      changes: kind === 'add' ? [{ touched: 1 }] : [],
      answers: replyTo === undefined ? [] : [answer(replyTo, kind === 'add' ? sum + amount : sum)],
      timers: kind === 'arm' ? [timer] : [],
      waitsForAppended: kind === 'readAppended',
    }
  }

  replay(record: number): void {
    this.appended += record
  }

  committed(record: number): CounterOutcome {
    this.committedSum += record
    return nothing
  }

  apply({ touched }: CounterChange): void {
    this.touched += touched
  }

  loaded(): CounterOutcome {
    return nothing
  }
}

export function add(amount: number, replyTo?: ReplyTo<number>): CounterOperation {
  return { kind: 'add', amount, replyTo }
}
