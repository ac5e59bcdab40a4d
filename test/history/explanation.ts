// Describes the few operations that a finding involves. They are collected in a second pass over
// the history, so that the first pass does not need to store any.

import type { HistoryEvent, Invoke, Poll } from './event.ts'
import type { Finding } from './rules.ts'

/** The maximum number of events of one kind that are listed for the same offset or value. */
const maxOfEach = 2

export class Explanation {
  readonly finding: Finding
  readonly #lines: string[] = []
  /** How often each value and offset has been mentioned, per kind of event. */
  readonly #mentions = new Map<string, number>()
  readonly #operations = new Set<number>()

  constructor(finding: Finding) {
    this.finding = finding
  }

  add(event: HistoryEvent): void {
    const { partition, processes } = this.finding
    if (processes.length > 0 && !processes.includes(event.process)) return
    switch (event.event) {
      case 'invoke':
        this.#invoke(event)
        return
      case 'poll':
        this.#poll(event)
        return
      case 'ok':
      case 'fail':
      case 'info': {
        const told = event.event === 'ok' ? (event.told ?? []) : []
        for (const [name, offset] of told) {
          if (name !== partition || !this.#isNew('told', [offset])) continue
          this.#say(event, `receives offset ${offset}`)
        }
        if (!this.#operations.delete(event.op)) return
        this.#say(
          event,
          event.event === 'ok' ? ok(event.offsets) : `${unlucky[event.event]} (${event.error})`,
        )
        return
      }
      case 'own':
        if (event.partitions.includes(partition) && processes.length > 0) {
          this.#say(event, `owns it in generation ${event.generation}`)
        }
        return
      case 'assign':
        if (event.partitions.includes(partition) && processes.length > 0) {
          this.#say(event, 'is assigned the partition')
        }
        return
      case 'complete':
      case 'compact':
      case 'copy':
      case 'end':
    }
  }

  toString(): string {
    const { rule, partition, what } = this.finding
    return [`${rule}: ${partition}: ${what}`, ...this.#lines.map(line => `  ${line}`)].join('\n')
  }

  #invoke(event: Invoke): void {
    const { partition, values } = this.finding
    for (const [name, value, count] of event.sends ?? []) {
      const isMeant = values.some(each => each >= value && each < value + count)
      if (name !== partition || !isMeant) continue
      this.#operations.add(event.op)
      this.#say(event, `sends ${range(value, count)}`)
    }
    for (const [name, offset] of event.commits ?? []) {
      if (name !== partition || !this.#isNew('commit', [offset, offset - 1])) continue
      this.#operations.add(event.op)
      this.#say(event, `commits ${offset}`)
    }
  }

  #poll(event: Poll): void {
    const { partition, values } = this.finding
    for (const [name, offset, value, count] of event.polled) {
      if (name !== partition) continue
      const { offsets } = this.finding
      const places = offsets.filter(each => each >= offset && each < offset + count)
      const found = values.filter(each => each >= value && each < value + count)
      const isNew = [this.#isNew('read at', places), this.#isNew('read', found)].includes(true)
      if (isNew) this.#say(event, `reads ${range(value, count)} at ${range(offset, count)}`)
    }
  }

  /** Whether the finding involves any of these numbers with fewer than `maxOfEach` mentions. */
  #isNew(by: string, numbers: readonly number[]): boolean {
    const { offsets, values } = this.finding
    let isNew = false
    for (const number of numbers) {
      if (!(by === 'read' ? values : offsets).includes(number)) continue
      const key = `${by} ${number}`
      const times = this.#mentions.get(key) ?? 0
      this.#mentions.set(key, times + 1)
      if (times < maxOfEach) isNew = true
    }
    return isNew
  }

  #say({ atMs, process }: HistoryEvent, what: string): void {
    this.#lines.push(`${(atMs / 1_000).toFixed(3).padStart(9)} s  ${process} ${what}`)
  }
}

const unlucky = { fail: 'fails', info: 'gets an unknown outcome' } as const

function ok(offsets: readonly number[] | undefined): string {
  return offsets === undefined ? 'succeeds' : `is acknowledged at ${offsets.join(', ')}`
}

function range(first: number, count: number): string {
  return count === 1 ? `${first}` : `${first} to ${first + count - 1}`
}
