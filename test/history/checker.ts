// Checks a history, event by event, for violations of the rules in `rules.ts`. It does no I/O,
// needs only one pass over the events, and stores only a few bytes per record.

import type {
  Assign,
  HistoryEvent,
  Invoke,
  NotOk,
  Ok,
  Own,
  PartitionOffset,
  Poll,
} from './event.ts'
import { type CommitBegun, GroupLog } from './group-log.ts'
import { PartitionLog } from './partition-log.ts'
import { Findings } from './rules.ts'
import { type RecordedTransaction, TransactionLog } from './transaction-log.ts'

/** For each partition, a lower bound on an offset, as known when an operation started. */
type Bounds = Map<string, number>

/** An operation in progress, with the state that must be updated when it completes. */
interface Operation {
  readonly sends: readonly { log: PartitionLog; sending: ReturnType<PartitionLog['invoked']> }[]
  readonly commits: readonly { group: GroupLog; begun: CommitBegun }[]
  readonly ends: Bounds | undefined
  /** Lower bounds for the committed offsets of the group that the operation queries. */
  readonly committed: Bounds | undefined
  readonly asksGroup: string | undefined
  readonly transaction: RecordedTransaction | undefined
}

interface Process {
  readonly operations: Map<number, Operation>
  /** The next offset of each partition that the process reads. */
  readonly positions: Map<string, number>
  /** The highest end offset that a query has returned to the process, by partition. */
  readonly ends: Map<string, number>
  /** A lower bound for the group's committed offset at the time each partition was assigned. */
  readonly beginnings: Map<string, number>
  group: string | undefined
  isLoose: boolean
  commitsAgain: boolean
}

interface Gap {
  readonly process: string
  readonly partition: string
  readonly from: number
  readonly to: number
}

export class HistoryChecker {
  readonly findings = new Findings()
  readonly #partitions = new Map<string, PartitionLog>()
  /** By group, then partition. */
  readonly #groups = new Map<string, Map<string, GroupLog>>()
  readonly #processes = new Map<string, Process>()
  /** Offset ranges that group members skipped. They are violations only if they contain records. */
  readonly #gaps: Gap[] = []
  readonly #transactions = new TransactionLog(this.findings, name => this.#partition(name))
  #eventCount = 0

  add(event: HistoryEvent): void {
    this.#eventCount += 1
    const process = this.#process(event.process)
    switch (event.event) {
      case 'invoke':
        process.operations.set(event.op, this.#begin(process, event))
        return
      case 'ok':
      case 'info':
      case 'fail': {
        const operation = process.operations.get(event.op)
        process.operations.delete(event.op)
        if (operation === undefined) return
        if (operation.transaction !== undefined) operation.transaction.outcome = event.event
        if (event.event === 'ok') this.#succeeded(process, operation, event)
        else this.#notSucceeded(process, operation, event)
        return
      }
      case 'poll':
        this.#poll(process, event)
        return
      case 'assign':
        this.#assign(process, event)
        return
      case 'own':
        this.#own(event)
        return
      case 'complete':
        for (const partition of event.partitions) {
          this.#partition(partition).complete(event.process)
        }
        return
      case 'compact':
        for (const partition of event.partitions) {
          this.#partition(partition).compacts(event.keyCount)
        }
        return
      case 'copy':
        this.#transactions.copies(event.from, event.to)
        return
      case 'end':
        this.#forget(event.process, process)
        return
    }
  }

  /** Runs the final checks after the last event, and returns all findings. */
  end(): Findings {
    for (const [name, process] of this.#processes) this.#forget(name, process)
    for (const log of this.#partitions.values()) log.end()
    this.#transactions.end()
    for (const { process, partition, from, to } of this.#gaps) {
      const missed = this.#partition(partition).firstBetween(from, to)
      if (missed === undefined) continue
      const { offset, value } = missed
      const what = `${process} passes value ${value} at ${offset}; the group read up to ${from}`
      const about = { values: [value], offsets: [from - 1, offset, to] }
      this.findings.add('commit-too-far', partition, what, about)
    }
    return this.findings
  }

  #begin(process: Process, invoke: Invoke): Operation {
    const { process: name, sends, commits, asksEnds, asksGroup } = invoke
    const group = process.group === undefined ? undefined : this.#group(process.group)
    for (const [partition, offset] of commits ?? []) {
      if (group !== undefined) this.#delivered(name, group, partition, offset, offset)
      this.#allowInPendingQueries(process.group, partition, offset)
    }
    const asked = asksGroup === undefined ? undefined : this.#group(asksGroup)
    return {
      sends: (sends ?? []).map(([partition, value, count]) => {
        const log = this.#partition(partition)
        return { log, sending: log.invoked(name, value, count) }
      }),
      commits: (commits ?? []).flatMap(([partition, offset]) => {
        if (group === undefined) return []
        const log = groupLog(group, partition)
        return { group: log, begun: log.commitBegins(offset, this.#eventCount) }
      }),
      ends: asksEnds && new Map(process.ends),
      committed: asked && new Map([...asked].map(([key, log]) => [key, log.committedAtLeast])),
      asksGroup,
      transaction: invoke.isTransaction && this.#transactions.begin(sends ?? []),
    }
  }

  /** A query of committed offsets may return a commit that began after the query did. */
  #allowInPendingQueries(group: string | undefined, partition: string, offset: number): void {
    for (const { operations } of this.#processes.values()) {
      for (const { asksGroup, committed } of operations.values()) {
        if (asksGroup !== group) continue
        committed?.set(partition, Math.min(offset, committed.get(partition) ?? 0))
      }
    }
  }

  #succeeded(process: Process, operation: Operation, { offsets, told }: Ok): void {
    const { sends, commits, ends, committed, asksGroup = '' } = operation
    for (const [i, { log, sending }] of sends.entries()) {
      // The values of a transaction are checked together, at the end.
      if (operation.transaction === undefined) log.acked(sending, offsets?.[i] ?? -1)
      else log.unknown(sending)
    }
    for (const { group, begun } of commits) group.committed(begun, this.#eventCount)
    for (const [partition, offset] of told ?? []) {
      if (ends !== undefined) this.#toldEnd(process, partition, offset, ends.get(partition) ?? 0)
      if (committed !== undefined) this.#compareCommitted(asksGroup, [partition, offset], committed)
    }
  }

  #notSucceeded(process: Process, { sends, commits }: Operation, { event }: NotOk): void {
    for (const { log, sending } of sends) {
      if (event === 'fail') log.failed(sending)
      else log.unknown(sending)
    }
    for (const { group, begun } of commits) {
      if (event === 'fail') group.commitFailed(begun)
      else group.commitUnknown(begun, process.commitsAgain)
    }
  }

  #poll(process: Process, { process: name, polled, altered }: Poll): void {
    const group = process.group === undefined ? undefined : this.#group(process.group)
    for (const [partition, offset, value, count] of polled) {
      const log = this.#partition(partition)
      if (!process.isLoose) this.#comesTo(name, process, log, offset)
      process.positions.set(partition, offset + count)
      log.polled(name, offset, value, count)
      if (group !== undefined) this.#delivered(name, group, partition, offset, offset + count)
    }
    for (const [partition, offset] of altered ?? []) {
      this.findings.add('altered', partition, `the record at offset ${offset}`, {
        offsets: [offset],
      })
    }
  }

  #comesTo(name: string, process: Process, log: PartitionLog, offset: number): void {
    const partition = log.name
    const position = process.positions.get(partition)
    if (position === undefined) {
      const committed = process.beginnings.get(partition)
      if (committed === undefined) log.passed(name, 0, offset)
      else if (offset < committed) {
        const what = `${name} starts at offset ${offset}, but ${committed} was committed`
        this.findings.add('commit-regress', partition, what, { offsets: [offset, committed - 1] })
      }
    } else if (offset < position) {
      const what = `${name} was at offset ${position} and reads offset ${offset}`
      const about = { offsets: [position - 1, offset], processes: [name] }
      this.findings.add('poll-backwards', partition, what, about)
    } else log.passed(name, position, offset)
  }

  /**
   * Notes that a member has read or committed up to `to`, and records a gap if `from` is beyond the
   * records delivered to its group so far.
   */
  #delivered(
    process: string,
    group: Map<string, GroupLog>,
    partition: string,
    from: number,
    to: number,
  ): void {
    const log = groupLog(group, partition)
    if (from > log.deliveredEnd) {
      this.#gaps.push({ process, partition, from: log.deliveredEnd, to: from })
    }
    log.deliveredEnd = Math.max(log.deliveredEnd, to)
  }

  /**
   * End offsets must not go backwards for one process. They are not compared across processes,
   * because a partitioned leader does not know that it was replaced and may return a stale offset.
   */
  #toldEnd({ ends }: Process, partition: string, end: number, endBefore: number): void {
    ends.set(partition, Math.max(end, ends.get(partition) ?? 0))
    this.#partition(partition).learnsEnd(end)
    if (end >= endBefore) return
    const what = `the end offset went back from ${endBefore} to ${end}`
    this.findings.add('end-regress', partition, what, { offsets: [end, endBefore] })
  }

  #compareCommitted(group: string, [partition, offset]: PartitionOffset, committed: Bounds): void {
    const atLeast = committed.get(partition) ?? 0
    if (offset >= atLeast) return
    const what = `OffsetFetch returned ${offset} for ${group}, but ${atLeast} was committed`
    this.findings.add('commit-regress', partition, what, { offsets: [offset - 1, atLeast - 1] })
  }

  #assign(process: Process, assign: Assign): void {
    const { process: name, partitions, group, isLoose, commitsAgain } = assign
    process.group = group
    process.isLoose = isLoose === true
    process.commitsAgain = commitsAgain === true
    for (const partition of partitions) {
      process.positions.delete(partition)
      this.#partition(partition).forgets(name)
      if (group === undefined) continue
      const log = groupLog(this.#group(group), partition)
      process.beginnings.set(partition, log.committedAtLeast)
      log.assigned()
    }
  }

  #own({ process, group, generation, partitions }: Own): void {
    for (const partition of partitions) {
      const other = groupLog(this.#group(group), partition).owned(generation, process)
      if (other === undefined) continue
      const what = `${other} and ${process} own it in generation ${generation} of ${group}`
      this.findings.add('double-owner', partition, what, { processes: [other, process] })
    }
  }

  /** Removes a process that has ended. The outcome of its pending operations is unknown. */
  #forget(name: string, { operations, positions, commitsAgain }: Process): void {
    for (const partition of positions.keys()) this.#partition(partition).forgets(name)
    for (const { sends, commits } of operations.values()) {
      for (const { log, sending } of sends) log.unknown(sending)
      for (const { group, begun } of commits) group.commitUnknown(begun, commitsAgain)
    }
    this.#processes.delete(name)
  }

  #process(name: string): Process {
    const found = this.#processes.get(name)
    if (found !== undefined) return found
    const process: Process = {
      operations: new Map(),
      positions: new Map(),
      beginnings: new Map(),
      ends: new Map(),
      group: undefined,
      isLoose: false,
      commitsAgain: false,
    }
    this.#processes.set(name, process)
    return process
  }

  #partition(name: string): PartitionLog {
    const found = this.#partitions.get(name)
    if (found !== undefined) return found
    const log = new PartitionLog(name, this.findings)
    this.#partitions.set(name, log)
    return log
  }

  #group(name: string): Map<string, GroupLog> {
    const found = this.#groups.get(name) ?? new Map<string, GroupLog>()
    this.#groups.set(name, found)
    return found
  }
}

function groupLog(group: Map<string, GroupLog>, partition: string): GroupLog {
  const found = group.get(partition) ?? new GroupLog()
  group.set(partition, found)
  return found
}
