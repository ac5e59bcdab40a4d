// The trial in which the handler stays in memory. It records what the later trials are compared
// with, and skips the time in which the handler only waits.

import { nodeClock } from '@klamm/base/node'
import { copyOfValue } from './defined-jobs.ts'
import { type OpenStep, type TimedWait, Trial, type Work } from './trial.ts'

/** How long a handler is silent before its next sleep is skipped, and before it counts as stuck. */
const [quietMs, stuckMs] = [20, 2_000]

export class FirstTrial extends Trial {
  /** The names of all steps that have ended. */
  readonly names: string[] = []
  /** Without the steps inside others. */
  readonly ends: OpenStep[] = []
  /** Each call of the handler, with the number of `ends` before it. */
  readonly calls: { readonly text: string; readonly after: number }[] = []
  /** The real time that the handler has taken. */
  tookMs = 0

  protected next(silentMs: number): [OpenStep] | undefined {
    this.tookMs = this.check.broker.handlerMs
    const open = [...this.open.values()]
    const rankOf = ({ outcome, isTimer }: OpenStep): number => (outcome ? 0 : isTimer ? 2 : 1)
    const [step] = open
      .filter(({ end, isTimer }) => end !== undefined || isTimer)
      .sort((a, b) => a.dueMs - b.dueMs || rankOf(a) - rankOf(b))
    if (step === undefined || step.dueMs <= this.nowMs) return step && [step]
    // A function with a wait inside it is taken to be waiting.
    const idle = new Set(open.filter(({ isTimer }) => isTimer))
    for (const each of idle) idle.add(this.open.get(each.request.outer ?? '') ?? each)
    if (idle.size < open.length || silentMs < (step.end ? quietMs : stuckMs)) return undefined
    if (step.end !== undefined) {
      this.skippedMs += step.dueMs - this.nowMs
      return [step]
    }
    const { request } = step
    const event =
      request.kind === 'event'
        ? (request.events?.join("' or '") ?? request.options?.event)
        : undefined
    const problem = `the handler waits for the signal '${event ?? request.name}' without a timeout`
    this.stop(`${problem}; give it in ${event === undefined ? 'signals' : 'events'}`)
    return undefined
  }

  protected durationOf(wait: TimedWait): number {
    if (wait.kind === 'event') return wait.options?.timeout ?? Number.POSITIVE_INFINITY
    return 'ms' in wait ? wait.ms : Math.max(0, Number(wait.time) - nodeClock.wallMs())
  }

  protected callHandler(call: () => unknown): unknown {
    return call()
  }

  protected onCall(text: string): void {
    this.calls.push({ text, after: this.ends.length })
  }

  protected workOf(_name: string, work: Work): Work {
    return work
  }

  protected onEnd(step: OpenStep): void {
    const { request, outcome } = step
    this.names.push(request.name)
    // The application may change the object later.
    if (outcome && 'value' in outcome)
      step.outcome = { value: copyOfValue(outcome.value, request.name, this.check.options) }
    if (request.outer === undefined) this.ends.push(step)
  }
}
