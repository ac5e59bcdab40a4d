// One run: records what the service does, and injects the planned faults when their requests come.

import { waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { type FaultKind, isNumbered, type Plan } from './plan.ts'
import { type Sent, timerPauseMs } from './polls.ts'
import type { Request, Verdict } from './relay.ts'
import type { Settings } from './settings.ts'
import { oneLine } from './text.ts'

interface Sender {
  readonly name: string
  kill(): Promise<void>
  /** Resolves with false if the process had to be killed. */
  terminate(graceMs: number): Promise<boolean>
  freeze(meanwhile: () => Promise<void>): Promise<void>
}

export interface RunEvent {
  /** Later lines say what became of a request. */
  text: string
  /** The instance, if this is an ordinary request of its start. */
  startOf?: string | undefined
}

export interface RunContext {
  readonly settings: Settings
  readonly signal: AbortSignal
  /** The requests that the service also sends while it has no work. */
  readonly polling: ReadonlySet<string>
  /** The points that it has repeated right after its start. They count only with the run's id. */
  readonly busyPoints: ReadonlySet<string>
  /** The points that the service sends for `check`, if that calls it. */
  readonly checkPoints: ReadonlySet<string>
  /** The requests of the first start. */
  readonly startKeys: ReadonlySet<string>
  /** How long a request waits before a kill, so that code which does not await it gets ahead. */
  readonly holdMs: number
  /** How long the service must send nothing to count as idle. */
  readonly quietMs: number
  /** Whether the instance with this name has yet to come as far as at its first start. */
  isStarting(name: string): boolean
  hasWorkLeft(): Promise<boolean>
}

export const pollMs = 50
export const leastHoldMs = 500
export const maxEvents = 1_000
const maxOutputLength = 64 * 1024
const delayMs = 3_000
/** Lets a shutdown begin before the request in flight ends. */
const shutdownLeadMs = 500
/** An event that comes more often is a loop, and no longer counts as progress. */
export const maxRounds = 20
/** Two faults do not explain more deliveries of one record or job. */
const maxDeliveries = 5

export const now = (): number => nodeClock.monotonicMs()

export class Run {
  readonly id: string
  readonly events: RunEvent[] = []
  /** All requests but known polls. */
  readonly sent: Sent[] = []
  /** The requests since the start, or since the latest fault. */
  points: string[] = []
  /** How each process ended that was not killed. */
  readonly exits: string[] = []
  /** The requests that are held or have no response yet. */
  readonly open = new Set<{ readonly point: string; readonly what: string | false }>()
  /** The longest pauses before an acknowledgement and before another request, in ms. */
  readonly pauses = { acknowledgement: 0, other: 0 }
  /** How many faults of the plan have begun, and how many of those still last. */
  injected = 0
  injecting = 0
  activeMs = now()
  isChecking = false
  readonly #plan: Plan
  readonly #context: RunContext
  readonly #rounds = new Map<string, number>()
  readonly #received = new Map<string, number>()
  /** The instances that were restarted, and have done nothing but start since. */
  readonly #starting = new Set<string>()
  /** Unlike `activeMs`, it does not move while a fault lasts. */
  #progressMs = now()
  #output = ''
  #isRetryLoop = false
  #frozeInVain = false
  #acknowledgements = 0
  #lastReceiver: Sender | undefined

  constructor(id: string, plan: Plan, context: RunContext) {
    this.id = id
    this.#plan = plan
    this.#context = context
  }

  get output(): string {
    return this.#context.settings.redact(this.#output).slice(-maxOutputLength)
  }

  get hasGotWork(): boolean {
    return this.#received.size > 0
  }

  /** Whether every planned fault has happened in full. */
  get isComplete(): boolean {
    return this.injected === this.#plan.length && !this.#frozeInVain
  }

  get idleMs(): number {
    return now() - this.activeMs
  }

  /** Keeps more than is shown, so that no password is cut before it is hidden. */
  print(text: string): void {
    this.#output = (this.#output + text).slice(-2 * maxOutputLength)
  }

  note(text: string): void {
    this.#record(text, text)
  }

  exited({ name }: Sender, how: string): void {
    this.exits.push(how)
    this.#starting.add(name)
    this.note(`${name} ${how}, and was restarted`)
  }

  gotWork(sender: Sender, what: string): void {
    this.#lastReceiver = sender
    this.#starting.delete(sender.name)
    this.#record(`${sender.name} got ${what}${this.#received.has(what) ? ' again' : ''}`, 'work')
    const deliveries = (this.#received.get(what) ?? 0) + 1
    if (this.#received.size < maxEvents) this.#received.set(what, deliveries)
    this.#isRetryLoop = deliveries > maxDeliveries
  }

  async onRequest(
    sender: Sender,
    target: string,
    request: Request,
    bytes: Buffer,
  ): Promise<Verdict> {
    const { settings, polling, busyPoints, checkPoints, startKeys } = this.#context
    const shown = (text: string): string =>
      oneLine(target === 'Kafka' ? text : settings.redact(text)).replaceAll(this.id, '*')
    const counted = `${target} ${shown(request.name)}`
    const name = shown(request.detail ? `${request.name} (${request.detail})` : request.name)
    const [key, hasId] = [`${target} ${name}`, bytes.includes(this.id)]
    const isBusy = busyPoints.has(counted) && !hasId
    // The work may have the same request as a slow poll, and the numbers depend on it.
    const mayBeWork = hasId || (!isBusy && isNumbered(counted) && this.idleMs <= timerPauseMs)
    if ((polling.has(key) && !mayBeWork) || (isBusy && !request.detail)) return { action: 'pass' }
    if (this.isChecking && checkPoints.has(key)) return { action: 'pass' }
    const point = isBusy || request.isUncounted ? key : counted
    const { isAcknowledgement = false } = request
    if (this.sent.length < maxEvents)
      this.sent.push({ point, key, atMs: now(), pauseMs: this.idleMs, hasId, isAcknowledgement })
    const pause = isAcknowledgement ? 'acknowledgement' : 'other'
    this.pauses[pause] = Math.max(this.pauses[pause], this.idleMs)
    const kind = this.#faultAt(point)
    const event = this.#record(`${sender.name} sent ${name} to ${target}`, point)
    const isOfStart =
      this.#starting.has(sender.name) &&
      (startKeys.has(key) || this.#context.isStarting(sender.name))
    if (isOfStart && !hasId && kind === undefined) event.startOf = sender.name
    // Clients send to several brokers at once as a matter of course.
    const other = [...this.open].findLast(
      each => each.what && (target !== 'Kafka' || !each.point.startsWith('Kafka ')),
    )
    if (other)
      event.text += `\nthat request overlapped with ${other.what}, which had no response yet`
    // The story tells of a request that a fault holds anyway.
    const entry = { point, what: kind === undefined && `${name} to ${target}` }
    this.open.add(entry)
    const onEnd = (how: string): void => {
      this.open.delete(entry)
      this.#progress(point)
      if (request.isAcknowledgement) this.#acknowledgements += 1
      if (kind === 'fail') event.text += `\nFAULT: that request failed: ${how}`
      else if (kind === 'lose') event.text += '\nFAULT: that request ran, but its response was lost'
      else if (how !== '' && kind === undefined) event.text = event.text.replace(/$/m, `; ${how}`)
    }
    if (kind === undefined || kind === 'fail' || kind === 'lose')
      return { action: kind ?? 'pass', onEnd }
    this.injecting += 1
    try {
      await this.#hold(kind, sender, name, isAcknowledgement)
    } finally {
      this.injecting -= 1
    }
    return { action: kind === 'kill' ? 'drop' : 'pass', onEnd }
  }

  #faultAt(point: string): FaultKind | undefined {
    if (this.points.length < maxEvents) this.points.push(point)
    const fault = this.#plan[this.injected]
    if (fault?.point !== point) return undefined
    if (this.points.filter(each => each === point).length < fault.nth) return undefined
    this.injected += 1
    this.points = []
    this.#rounds.clear()
    return fault.kind
  }

  async #hold(kind: FaultKind, sender: Sender, name: string, isAck: boolean): Promise<void> {
    const { holdMs, quietMs, signal, settings } = this.#context
    if (kind === 'kill') {
      const before = this.#acknowledgements
      // The timer that `holdMs` waits for has already fired if this is the acknowledgement.
      await this.#until(isAck ? leastHoldMs : holdMs, () => this.#acknowledgements > before)
      this.note(`FAULT: ${sender.name} was killed before its ${name} arrived, and was restarted`)
      this.#starting.add(sender.name)
      return await sender.kill()
    }
    if (kind === 'term') {
      this.note(`FAULT: ${sender.name} got SIGTERM while that request was in flight`)
      return await waitAtMost(this.#shutDown(sender), nodeClock, shutdownLeadMs)
    }
    if (kind === 'delay') {
      this.note(`FAULT: that request was delayed for ${delayMs / 1_000} s`)
      await nodeClock.sleep(delayMs, signal)
      return this.note(`the delayed ${name} arrived`)
    }
    this.note(`FAULT: ${sender.name} froze before that arrived, and lost its sessions and locks`)
    this.#lastReceiver = sender
    await sender.freeze(async () => {
      const hasMoved = async (): Promise<boolean> =>
        this.#lastReceiver !== sender || !(await this.#context.hasWorkLeft())
      await this.#until(settings.timeoutMs, hasMoved)
      this.#frozeInVain ||= !(await hasMoved())
      // While work is left, the other instance may be waiting for a lock of this one to expire.
      const isOver = async (): Promise<boolean> =>
        !(await this.#context.hasWorkLeft()) && now() - this.#progressMs > quietMs
      await this.#until(settings.timeoutMs, isOver)
    })
    this.note(`${sender.name} continued, and its ${name} arrived`)
  }

  async #shutDown(sender: Sender): Promise<void> {
    const { timeoutMs } = this.#context.settings
    this.injecting += 1
    const how = (await sender.terminate(timeoutMs)) ? 'exited' : `was killed after ${timeoutMs} ms`
    this.note(`${sender.name} ${how}, and was restarted`)
    this.#starting.add(sender.name)
    this.injecting -= 1
  }

  async #until(limitMs: number, isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = now() + limitMs; now() < endMs && !(await isDone());)
      await nodeClock.sleep(pollMs, this.#context.signal)
  }

  #record(text: string, key: string): RunEvent {
    const event = { text: oneLine(text) }
    if (this.events.length >= maxEvents) return event
    this.events.push(event)
    this.#rounds.set(key, (this.#rounds.get(key) ?? 0) + 1)
    this.#progress(key)
    return event
  }

  #progress(key: string): void {
    const isLoop = (this.#rounds.get(key) ?? 0) > maxRounds || this.events.length >= maxEvents
    if (!isLoop && !this.#isRetryLoop) this.activeMs = this.#progressMs = now()
  }
}
