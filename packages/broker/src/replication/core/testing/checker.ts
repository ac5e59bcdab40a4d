// Checks the invariants of a simulated replica set against its own record of committed batches.
// They are named after the reliability rules: REP-1 (no acknowledged batch is lost), REP-2 and
// REP-3 (logs always agree on committed batches), REP-4 (high watermarks), REP-5 (leader epochs),
// REP-8 (electable replicas hold all committed batches), REP-11 (truncation), and IDEM-1 and IDEM-2
// (each batch is stored once and in order).

import type { ToyBroker } from './toy-broker.ts'
import type { ToyController } from './toy-controller.ts'
import type { ToyBatch } from './toy-log.ts'

/** An invariant violation. The message starts with the id of the rule. */
export class Violation extends Error {
  override readonly name = 'Violation'
}

interface Exposed {
  min: number
  max: number
}

export class Checker {
  readonly #controller: ToyController
  brokers: readonly ToyBroker[] = []
  /** The batches that have been below any broker's high watermark, by batch index. */
  readonly #committed: ToyBatch[] = []
  readonly #leaderOf = new Map<number, string>()
  /** High watermarks returned to clients, by leader epoch. */
  readonly #exposed = new Map<number, Exposed>()
  /** The base offset that was returned to the producer, by batch id. */
  readonly #acknowledged = new Map<number, number>()
  /** Brokers that lost durable records and have not registered since. */
  readonly #lossy = new Set<ToyBroker>()
  #checkedAt = ''
  truncations = 0
  restarts = 0

  constructor(controller: ToyController) {
    this.#controller = controller
  }

  get committedCount(): number {
    return this.#committed.length
  }

  crashed(broker: ToyBroker, isLossy: boolean): void {
    if (isLossy) this.#lossy.add(broker)
  }

  started(broker: ToyBroker): void {
    this.#lossy.delete(broker)
  }

  /** REP-5: in each leader epoch, only one incarnation of one broker leads. */
  led(broker: ToyBroker): void {
    const { leaderEpoch } = broker
    const who = `${broker.name}, incarnation ${broker.incarnation}`
    const before = this.#leaderOf.get(leaderEpoch) ?? who
    check(before === who, 'REP-5', `epoch ${leaderEpoch} is led by ${before} and by ${who}`)
    this.#leaderOf.set(leaderEpoch, who)
    this.#expose(broker)
  }

  /** IDEM-1: a producer's sequence numbers have no gaps, and no batch is appended twice. */
  leaderAppended({ log, name }: ToyBroker): void {
    const batch = log.batches.at(-1) as ToyBatch
    const { producerId, producerEpoch, baseSequence, id } = batch
    let expected = 0
    for (const before of log.batches) {
      if (before === batch || before.producerId !== producerId) continue
      check(before.id !== id, 'IDEM-1', `batch ${id} is appended again on ${name}`)
      if (before.producerEpoch !== producerEpoch) continue
      expected = before.baseSequence + before.lastOffsetDelta + 1
    }
    const isKnown = expected > 0 || log.logStartOffset === 0
    check(
      !isKnown || baseSequence === expected,
      'IDEM-1',
      `producer ${producerId} has sequence ${baseSequence} after ${expected - 1} on ${name}`,
    )
  }

  /**
   * REP-2, REP-3: a batch below any high watermark is the same on all brokers and never changes.
   */
  highWatermarkAdvanced(broker: ToyBroker): void {
    const { log, highWatermark, name } = broker
    check(
      highWatermark <= log.logEndOffset,
      'REP-4',
      `${name} has a high watermark past its log end`,
    )
    for (const batch of log.batches) {
      if (batch.lastOffset >= highWatermark) break
      const known = this.#committed[batch.index]
      if (known === undefined) this.#committed[batch.index] = batch
      else {
        const what = `${name} has ${describe(batch)}, but ${describe(known)} was committed`
        check(known === batch, 'REP-2', what)
      }
    }
    if (broker.leader !== undefined) this.#expose(broker)
  }

  /** REP-1: the leader acknowledges a batch only if the batch is committed. */
  acknowledged(broker: ToyBroker, baseOffset: number): void {
    const batch = broker.log.batches.find(each => each.baseOffset === baseOffset)
    if (batch === undefined) return
    const isCommitted = this.#committed[batch.index] === batch
    check(isCommitted, 'REP-1', `${describe(batch)} is acknowledged and not committed`)
  }

  /**
   * IDEM-2: every response that the producer receives has the offset at which its batch is
   * committed.
   */
  told(id: number, baseOffset: number): void {
    const before = this.#acknowledged.get(id) ?? baseOffset
    check(before === baseOffset, 'IDEM-2', `batch ${id} is at ${before} and at ${baseOffset}`)
    this.#acknowledged.set(id, baseOffset)
    const places = this.#committed.filter(batch => batch.id === id)
    const isThere = places.length === 1 && places[0]?.baseOffset === baseOffset
    check(
      isThere,
      'IDEM-2',
      `batch ${id} was acknowledged at ${baseOffset}, but is at ${places.map(describe)}`,
    )
  }

  /**
   * IDEM-3: a producer received a fatal sequence or epoch error. Only a misbehaving producer should
   * ever receive one.
   */
  fatal(producerId: number, error: string): void {
    check(false, 'IDEM-3', `producer ${producerId} received ${error} for its oldest batch`)
  }

  truncating(broker: ToyBroker, toOffset: number): void {
    this.truncations += 1
    const { highWatermark, name } = broker
    check(
      toOffset >= highWatermark,
      'REP-11',
      `${name} truncates to ${toOffset}, below its high watermark ${highWatermark}`,
    )
  }

  /**
   * Called when a follower resets its log, because the leader's log starts after the follower's
   * ends.
   */
  restarting({ highWatermark, name }: ToyBroker, logStartOffset: number): void {
    this.restarts += 1
    check(
      logStartOffset >= highWatermark,
      'REP-11',
      `${name} resets its log to ${logStartOffset}, below its high watermark`,
    )
  }

  failed({ name }: ToyBroker, reason: string): void {
    check(false, 'REP-1', `${name} cannot replicate from the leader: ${reason}`)
  }

  /** REP-8: every replica that may be elected durably holds all committed batches. */
  afterEvent(): void {
    const { images, image } = this.#controller
    const state = `${images.length} ${this.#committed.length} ${this.#versions()}`
    if (state === this.#checkedAt) return
    this.#checkedAt = state
    for (const broker of this.brokers) {
      const mayLead = image.isr.includes(broker.id) || image.elr.includes(broker.id)
      if (mayLead && !this.#lossy.has(broker)) this.#checkComplete(broker)
    }
  }

  /**
   * After all faults have healed, checks that all logs are equal and that their epoch caches and
   * producer states are correct.
   */
  final(): void {
    for (const { log, name } of this.brokers) {
      const isWhole = log.nextIndex === this.#committed.length
      check(isWhole, 'REP-2', `${name} has ${log.batches.length} batches`)
      for (const batch of log.batches) {
        check(this.#committed[batch.index] === batch, 'REP-2', `${describe(batch)} on ${name}`)
      }
      check(log.epochs.equals(log.rebuiltEpochs()), 'REP-5', `the epoch cache of ${name} is wrong`)
      check(
        log.producers.equals(log.rebuiltProducers()),
        'IDEM-2',
        `the producer state of ${name} is wrong`,
      )
    }
    const ids = new Set(this.#committed.map(batch => batch.id))
    check(ids.size === this.#committed.length, 'IDEM-1', 'a batch is committed twice')
    for (const id of this.#acknowledged.keys()) {
      check(ids.has(id), 'REP-1', `batch ${id} was acknowledged and is lost`)
    }
  }

  #checkComplete({ log, name }: ToyBroker): void {
    for (let index = log.firstIndex; index < this.#committed.length; index++) {
      const committed = this.#committed[index] as ToyBatch
      const held = log.batches[index - log.firstIndex]
      const isDurable = committed.lastOffset < log.durableEndOffset
      if (held === committed && isDurable) continue
      check(false, 'REP-8', `${name} is electable but lacks ${describe(committed)}`)
    }
    const start = this.#committed[log.firstIndex]?.baseOffset ?? log.logStartOffset
    check(start === log.logStartOffset, 'REP-8', `${name} has the wrong log start offset`)
  }

  /** REP-4: the high watermark that clients see never decreases, even when the leader changes. */
  #expose(broker: ToyBroker): void {
    const { leader, leaderEpoch: epoch } = broker
    const told = leader?.clientHighWatermark()
    if (told === undefined) return
    for (const [other, { min, max }] of this.#exposed) {
      if (other < epoch) {
        check(
          told >= max,
          'REP-4',
          `epoch ${epoch} returned high watermark ${told}, but epoch ${other} returned ${max}`,
        )
      } else if (other > epoch) {
        check(
          told <= min,
          'REP-4',
          `epoch ${epoch} returned high watermark ${told}, but epoch ${other} returned ${min}`,
        )
      } else check(told >= max, 'REP-4', `the high watermark fell to ${told} in epoch ${epoch}`)
    }
    const here = this.#exposed.get(epoch)
    if (here === undefined) this.#exposed.set(epoch, { min: told, max: told })
    else here.max = told
  }

  #versions(): string {
    return this.brokers.map(({ log }) => log.version).join(' ')
  }
}

function check(isKept: boolean, rule: string, what: string): void {
  if (!isKept) throw new Violation(`${rule}: ${what}`)
}

function describe(batch: ToyBatch): string {
  return `${batch.id}@${batch.baseOffset} of epoch ${batch.partitionLeaderEpoch}`
}
