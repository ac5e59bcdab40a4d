// Checks TST-3 and TST-4. Each round injects one random fault, lets four clients send, and compares
// what they saw and what was stored with the rule. Then it ends the fault in a random way.

import type { Random } from '@klamm/base'
import type { Fault, FaultRule, RequestMatchers } from '@klamm/cluster'
import { errorCodes } from '@klamm/protocol'
import { demand } from '../violation.ts'
import { brokerIds, FaultyCluster, partitions, topics } from './faulty-cluster.ts'
import { type Part, Sender, type Sent } from './sender.ts'

const error = 'KAFKA_STORAGE_ERROR'
const effects = {
  error: { kind: 'answer', error },
  lostRequest: { kind: 'answer', loses: 'request' },
  lostResponse: { kind: 'answer', loses: 'answer' },
  delay: { kind: 'answer', delayMs: 600_000 },
  heldRequest: { kind: 'hold', at: 'request' },
  heldResponse: { kind: 'hold', at: 'response' },
  log: { kind: 'logRequests' },
  silence: { kind: 'cutClients', how: 'silent' },
  reset: { kind: 'cutClients', how: 'reset' },
} as const

type Effect = keyof typeof effects

/** These close connections, which would take the other requests in flight with them. */
const closing: readonly Effect[] = ['lostRequest', 'lostResponse', 'reset']
const clientIds = ['x', 'y']
const roundCount = 30
/** Long enough for everything that no fault keeps waiting. */
const quietMs = 1_500
const lifetimeMs = 2 * quietMs

/** Resolves with the number of hits. Rejects with a Violation. */
export function checkInjection(seed: number): Promise<number> {
  return FaultyCluster.run(seed, async cluster => {
    const random = cluster.env.random.fork('rounds')
    let hits = 0
    for (let round = 1; round <= roundCount; round++) {
      hits += await new Round(cluster, random, round === roundCount).run()
    }
    return hits
  })
}

class Round {
  readonly #cluster: FaultyCluster
  readonly #random: Random
  readonly #effect: Effect
  readonly #matchers: RequestMatchers
  readonly #ending: 'heal' | 'healAll' | 'release' | 'lifetime' | 'close'
  readonly #senders: readonly Sender[]
  readonly #greeted: readonly Sender[]
  readonly #startOffsets: readonly number[]

  constructor(cluster: FaultyCluster, random: Random, isLast: boolean) {
    this.#cluster = cluster
    this.#random = random
    const waiting = ['heldRequest', 'heldResponse', 'silence'] as const
    this.#effect = random.pick(isLast ? waiting : (Object.keys(effects) as Effect[]))
    const { kind } = effects[this.#effect]
    const ending = random.pick([
      'heal',
      'healAll',
      kind === 'hold' ? 'release' : 'lifetime',
    ] as const)
    this.#ending = isLast ? 'close' : ending
    const maybe = <T>(values: readonly T[]) =>
      random.chance(0.4) ? random.pick(values) : undefined
    this.#matchers = {
      clientId: maybe(clientIds),
      brokerId: maybe(brokerIds),
      forMs: this.#ending === 'lifetime' ? lifetimeMs : maybe([600_000]),
      ...(kind !== 'cutClients' && {
        api: 'Produce',
        topic: maybe(topics),
        partition: maybe(partitions),
        skip: maybe([0, 1, 2, 4]),
        count: maybe([1, 2, 3]),
      }),
    }
    this.#senders = clientIds.flatMap(id =>
      brokerIds.map(broker => new Sender(cluster, id, broker)),
    )
    this.#greeted = this.#senders.filter(() => random.chance(0.5))
    this.#startOffsets = allParts.map(({ topic, partition }) => cluster.endOffset(topic, partition))
  }

  async run(): Promise<number> {
    const { faults, env } = this.#cluster
    for (const sender of this.#greeted) await sender.greet()
    const fault = await faults.add({ ...effects[this.#effect], ...this.#matchers } as FaultRule)
    await env.clock.sleep(100)
    const isPipelined = !closing.includes(this.#effect)
    for (const sender of this.#senders) void sender.send(this.#random, isPipelined)
    await env.clock.sleep(quietMs)
    this.#checkAffected(fault)
    this.#checkStored(({ outcome }) => outcome !== undefined || !this.#stopsRequests)
    const { hits } = fault
    await this.#end(fault)
    await env.clock.sleep(quietMs)
    this.#demand('TST-4', this.#sent.every(isOver), 'a request still waits')
    this.#demand('TST-4', this.#cluster.timerCount === 0, 'a timer is left')
    this.#demand('TST-4', !this.#cluster.isIntercepting, 'a broker still has a rule')
    this.#demand('TST-3', fault.hits === hits, 'it was hit after its end')
    this.#checkStored(() => true)
    this.#checkOrder()
    await fault.heal()
    for (const sender of this.#senders) sender.close()
    await env.clock.sleep(100)
    return hits
  }

  async #end(fault: Fault): Promise<void> {
    const { faults, env } = this.#cluster
    if (this.#ending === 'close') faults.close()
    else if (this.#ending === 'healAll') await faults.heal()
    else if (this.#ending === 'lifetime') await env.clock.sleep(lifetimeMs - quietMs)
    else await fault[this.#ending]()
  }

  get #sent(): Sent[] {
    return this.#senders.flatMap(({ sent }) => sent)
  }

  get #stopsRequests(): boolean {
    return this.#effect === 'heldRequest' || this.#effect === 'silence'
  }

  #checkAffected({ hits }: Fault): void {
    const effect = this.#effect
    const { skip = 0, count = Number.POSITIVE_INFINITY } = this.#matchers
    const matching = this.#sent.filter(each => this.#matches(each))
    // Responses keep their order, so a request that waits also delays those behind it.
    const firstWaiting = this.#senders.flatMap(({ sent }) => sent.find(each => !isOver(each)) ?? [])
    const affected = [...firstWaiting, ...this.#sent.filter(hasFailed)]
    const stray = affected.find(each => !matching.includes(each))
    this.#demand('TST-3', stray === undefined, 'it affected a request that does not match')
    const equal = (what: string, actual: number, expected: number): void =>
      this.#demand('TST-3', actual === expected, `${what} is ${actual}, and not ${expected}`)
    const selected = Math.min(count, Math.max(0, matching.length - skip))
    const cut = (senders: readonly Sender[]) => senders.filter(each => this.#concerns(each)).length
    if (effect === 'silence') equal('hits', hits, cut(this.#senders))
    else if (effect === 'reset') equal('hits', hits, selected + cut(this.#greeted))
    else if (effect !== 'heldRequest') equal('hits', hits, selected)
    else {
      const seen = matching.filter(isOver).length + firstWaiting.length
      equal('hits', hits, Math.min(count, Math.max(0, seen - skip)))
    }
    if (effect === 'delay' || effect === 'heldResponse') {
      equal(
        'the least of 1 and the waiting requests',
        Math.min(1, affected.length),
        Math.min(1, hits),
      )
    } else {
      const expected = effect === 'log' ? 0 : effect === 'reset' ? selected : hits
      equal('the number of affected requests', affected.length, expected)
    }
    for (const { outcome } of affected) {
      for (const part of Array.isArray(outcome) ? outcome : []) {
        equal('an error code', part.errorCode, this.#matchesPart(part) ? errorCodes[error] : 0)
      }
    }
  }

  #checkStored(hasRun: (sent: Sent) => boolean): void {
    const stored = this.#sent.filter(hasRun).flatMap(({ parts, outcome }): readonly Part[] => {
      if (outcome === 'closed') return this.#effect === 'lostResponse' ? parts : []
      return outcome?.filter(({ errorCode }) => errorCode === 0) ?? parts
    })
    for (const [i, part] of allParts.entries()) {
      const added =
        this.#cluster.endOffset(part.topic, part.partition) - (this.#startOffsets[i] ?? 0)
      const expected = stored.filter(each => isSame(each, part)).length
      const text = `${part.topic}-${part.partition} got ${added} records, and not ${expected}`
      this.#demand('TST-3', added === expected, text)
    }
  }

  #checkOrder(): void {
    for (const { sent } of this.#senders) {
      const results = sent.flatMap(({ outcome }) => (Array.isArray(outcome) ? outcome : []))
      for (const part of allParts) {
        const offsets = results.flatMap(r => (isSame(r, part) && r.errorCode === 0 ? r.offset : []))
        const isOrdered = offsets.every((offset, i) => offset > (offsets[i - 1] ?? -1))
        this.#demand('TST-3', isOrdered, `a connection's requests got the offsets ${offsets}`)
      }
    }
  }

  #concerns(sender: Sender): boolean {
    const { clientId = sender.clientId, brokerId = sender.brokerId } = this.#matchers
    return clientId === sender.clientId && brokerId === sender.brokerId
  }

  #matchesPart(part: Part): boolean {
    const { topic = part.topic, partition = part.partition } = this.#matchers
    return isSame(part, { topic, partition })
  }

  #matches({ sender, parts }: Sent): boolean {
    return this.#concerns(sender) && parts.some(part => this.#matchesPart(part))
  }

  #demand(invariant: string, holds: boolean, problem: string): void {
    const rule = (): string => `${this.#effect} ${JSON.stringify(this.#matchers)}`
    demand(invariant, holds, () => `${rule()}, ended by ${this.#ending}: ${problem}`)
  }
}

const allParts: readonly Part[] = topics.flatMap(topic => {
  return partitions.map(partition => ({ topic, partition }))
})

function isSame(a: Part, b: Part): boolean {
  return a.topic === b.topic && a.partition === b.partition
}

function isOver({ outcome }: Sent): boolean {
  return outcome !== undefined
}

function hasFailed({ outcome }: Sent): boolean {
  return outcome === 'closed' || outcome?.some(({ errorCode }) => errorCode !== 0) === true
}
