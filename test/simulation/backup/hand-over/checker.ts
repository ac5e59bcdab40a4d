// Judges the hand-overs of a single instance by what the callers were told.
//
// LEASE-1 at most one instance serves; an acknowledged write is lost only with an instance that
//         ended without handing over, and only if its last restore point lacks the write
// LEASE-3 a one-off process asks for no hand-over
// LEASE-4 an instance whose successor has ended keeps the lease for `leaseMs`, unless it stops
// LEASE-9 an instance does not start empty if the backup had a point when it was launched

import { decode, unsealed } from '../../../../packages/broker/src/backup/codec.ts'
import { parseManifest } from '../../../../packages/broker/src/backup/core/names.ts'
import type { LeaseEntry } from '../../../../packages/broker/src/lease/core/lease-rules.ts'
import type { ObjectChange } from '../../../../packages/sim/src/object-store.ts'
import { demand } from '../../violation.ts'
import type { Stored, Write } from './callers.ts'
import type { Instance } from './instance.ts'

/** The lease was taken from a machine that had not released it. */
interface Seizure {
  readonly from: string
  readonly atMs: number
  /** When the machine's newest point that the store then had was cut. */
  readonly pointMs: number
}

export class HandOverChecker {
  readonly writes: Write[] = []
  readonly seizures: Seizure[] = []
  /** How often the lease has passed to another machine after a release. */
  handOvers = 0
  #entry: LeaseEntry | undefined
  #number = 0
  /** By machine. */
  readonly #pointMs = new Map<string, number>()
  /** By run: when it took the lease back from a successor. Undefined until it has. */
  readonly #backMs = new Map<string, number | undefined>()
  readonly #instances: readonly Instance[]
  /** How many instances had been launched at the first point. */
  #launchedBeforePoint = Number.POSITIVE_INFINITY

  constructor(instances: readonly Instance[]) {
    this.#instances = instances
  }

  /** `wallOffsetMs` turns the writer's wall clock into the simulator's. */
  storeChanged({ key, bytes, by }: ObjectChange, nowMs: number, wallOffsetMs: number): void {
    const [, folder, text = ''] = key.split('/')
    const writer = this.#instances.findLast(({ node }) => node.name === by)
    if (bytes === undefined) return
    const name = folder === 'points' ? parseManifest(text) : undefined
    if (name?.isPoint === true && name.round > 0) {
      this.#launchedBeforePoint = Math.min(this.#launchedBeforePoint, this.#instances.length)
      this.#pointMs.set(by, Math.max(this.#pointMs.get(by) ?? 0, name.timeMs - wallOffsetMs))
    }
    // A late request can create an entry again that has been deleted.
    if (folder !== 'lease' || Number(text) !== this.#number + 1) return
    const [before, entry] = [this.#entry, decode<LeaseEntry>(unsealed(bytes) as Uint8Array)]
    this.#entry = entry
    this.#number += 1
    this.#checkEntry(before, entry, writer, nowMs)
    const from = before?.holder.diskId
    if (from === undefined || from === entry.holder.diskId) return
    if (before?.kind === 'released') this.handOvers += 1
    else this.seizures.push({ from, atMs: nowMs, pointMs: this.#pointMs.get(from) ?? 0 })
  }

  afterEvent(instances: readonly Instance[]): void {
    const empty = instances.find(
      (each, i) => i >= this.#launchedBeforePoint && each.hasStartedEmpty,
    )
    demand('LEASE-9', empty === undefined, () => `${empty?.node.name} has started without its data`)
    const valid = instances.filter(each => each.isAlive && each.single.isValid)
    demand('LEASE-1', valid.length <= 1, () => `${valid.map(({ node }) => node.name)} all serve`)
  }

  check({ records, jobs, keys }: Stored): void {
    const counts = Map.groupBy(records, id => id)
    for (const write of this.writes) {
      const { kind, id } = write
      const count = counts.get(id)?.length ?? 0
      const isKept =
        kind === 'job' ? jobs.has(id) : kind === 'tombstone' ? !keys.has(id) : count > 0
      demand('LEASE-1', isKept || this.#mayBeLost(write), () => {
        return `${id} was acknowledged at ${write.acknowledgedMs} ms, and is lost`
      })
    }
  }

  #checkEntry(
    before: LeaseEntry | undefined,
    entry: LeaseEntry,
    writer: Instance | undefined,
    nowMs: number,
  ): void {
    const { runId, diskId, leaseMs } = entry.holder
    const asks = entry.kind === 'asked' && entry.successor !== before?.successor
    demand('LEASE-3', !(asks && writer?.takeOver.oneOff), () => `a one-off asks ${diskId} to stop`)
    if (entry.kind === 'held' && this.#backMs.has(runId))
      this.#backMs.set(runId, this.#backMs.get(runId) ?? nowMs)
    if (entry.kind !== 'released' || entry.point === undefined || writer?.state !== 'running')
      return
    const heldMs = nowMs - (this.#backMs.get(runId) ?? Number.NEGATIVE_INFINITY)
    demand('LEASE-4', heldMs >= leaseMs, () => `${diskId} hands over again after ${heldMs} ms`)
    this.#backMs.set(runId, undefined)
  }

  #mayBeLost({ kind, instance, sentMs, acknowledgedMs }: Write): boolean {
    const isKilled = instance.state === 'killed'
    // Such a write may be only in the broker's memory.
    if (kind === 'acks=1' && isKilled) return true
    const seizure = this.seizures.find(
      ({ from, atMs }) => from === instance.node.name && atMs > sentMs,
    )
    if (seizure === undefined || !(isKilled || instance.hasReportedLoss)) return false
    return kind === 'acks=1' || acknowledgedMs >= seizure.pointMs
  }
}
