// Goes on looking for the original of a disk that has a new address, if its former address was
// silent at the start (COPY-4, docs/internals/design/scaling.md#copied-disks). Silence is usual
// after a move, so it stops nothing, but it does not show that the disk is no copy.

import {
  type Address,
  addressText,
  type Clock,
  ConfigError,
  Deadline,
  type Logger,
} from '@klamm/base/env'
import type { DirectoryFacts, StoredBrokers } from '@klamm/broker'
import type { HealthNotice } from '@klamm/protocol/cluster-health'
import { greet, roundMs } from './fence-watch.ts'
import { peerAddressOf } from './guest-replies.ts'
import type { Greeting } from './handshake.ts'
import type { PeerHosts } from './peer-hosts.ts'
import { idTakenText } from './same-id.ts'

export interface OriginalWatchOptions {
  readonly brokerId: number
  readonly peers: PeerHosts
  readonly clock: Clock
  readonly log: Logger
}

/** A list of these is in the meta store, because the metadata soon has only the new addresses. */
interface Move {
  readonly from: Address
  /** The wall time of the first start at another address. */
  readonly atMs: number
  /** Where the other brokers were then, each as `id@address`. */
  readonly others: readonly string[]
}

const key = 'uncheckedMoves'
const maxMoves = 4

const timesMs = {
  /** An address that was given up stays silent, so the report becomes a warning, and then ends. */
  degraded: 60_000,
  reported: 86_400_000,
  /** The pause between looks is a tenth of the time since the move, within these limits. */
  pause: { least: 1_000, most: 60_000 },
  answer: 3_000,
  /** A round that ends this late shows a stall of this process, which may hide an answer. */
  stall: 50,
}
const maxFirstRounds = 4

export class OriginalWatch {
  readonly #options: OriginalWatchOptions
  #facts: DirectoryFacts | undefined
  #moves: readonly Move[] = []
  /** The moves at whose address a broker with this id runs, which has started since. */
  readonly #contested = new Set<Move>()

  constructor(options: OriginalWatchOptions) {
    this.#options = options
  }

  /** Rejects with ConfigError if the disk has a new address, and its original still runs. */
  readonly beforeStart = async (stored: StoredBrokers, facts: DirectoryFacts): Promise<void> => {
    const { brokerId, peers, clock } = this.#options
    const addresses = peers.moves.opened(stored)
    this.#facts = facts
    this.#moves = (facts.get(key) as readonly Move[] | undefined) ?? []
    const from = addresses.length > 0 ? peerAddressOf(stored.brokers.get(brokerId)) : undefined
    if (
      from !== undefined &&
      !this.#moves.some(each => addressText(each.from) === addressText(from))
    ) {
      const others = [...stored.brokers.values()].flatMap(broker => {
        const address = peerAddressOf(broker)
        return address && broker.id !== brokerId ? placeText({ brokerId: broker.id, address }) : []
      })
      this.#moves = [...this.#moves, { from, atMs: clock.wallMs(), others }].slice(-maxMoves)
    }
    if (this.#moves.length === 0) return
    // A peer that has not moved refuses a copy, so whatever it accepts is none.
    peers.onConnected = peer => this.#keep(({ others }) => !others.includes(placeText(peer)))
    for (let round = 0; round < maxFirstRounds; round++) {
      const beganMs = clock.monotonicMs()
      await Promise.all([
        greet(this.#options, addresses, peers.idTaken),
        this.#look(roundMs, peers.idTaken),
      ])
      peers.idTaken.throwIfAborted()
      if (clock.monotonicMs() < beganMs + roundMs + timesMs.stall) break
    }
    await this.#save()
  }

  readonly notices = (): HealthNotice[] =>
    this.#moves.map(move => {
      const where = `its former address ${addressText(move.from)}`
      if (this.#contested.has(move)) {
        const message = `another instance with its id runs at ${where}, so one data directory is a copy of the other, and jobs may run twice; stop one of the two clusters`
        return { message, isDegrading: true }
      }
      const message = `${where} does not respond, so it is unknown whether its data directory has moved, or is a copy whose jobs also run there; the check goes on`
      return { message, isDegrading: this.#ageMs(move) < timesMs.degraded }
    })

  /** Resolves when nothing is left to check. Rejects with ConfigError if the disk is a copy. */
  async run(isServing: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options
    const logged = new Set<string>()
    while (this.#moves.length > 0) {
      const ageMs = Math.min(...this.#moves.map(move => this.#ageMs(move)))
      const { least, most } = timesMs.pause
      await clock.sleep(Math.min(Math.max(least, ageMs / 10), most), signal)
      for (const { message } of isServing() ? this.notices() : []) {
        if (!logged.has(message)) log.warn(message)
        logged.add(message)
      }
      await this.#look(timesMs.answer, signal)
      signal.throwIfAborted()
      this.#keep(move => this.#contested.has(move) || this.#ageMs(move) < timesMs.reported)
      await this.#save()
    }
    await this.#save()
  }

  async #look(waitMs: number, signal: AbortSignal): Promise<void> {
    const { brokerId, peers, clock } = this.#options
    const looks = this.#moves.map(async move => {
      using deadline = new Deadline(clock, waitMs, 'the greeting', signal)
      const sinceMoveMs = this.#ageMs(move)
      const found = await peers.findOwnId(move.from, deadline.signal)
      this.#contested.delete(move)
      if (found === 'silent') return
      if (found === 'absent') return this.#keep(each => each !== move)
      // A process that has started since may be on the disk that a real move has left behind.
      if (found.ageMs <= sinceMoveMs) this.#contested.add(move)
      else if (this.#moves.includes(move)) throw new ConfigError(idTakenText(brokerId, move.from))
    })
    await Promise.all(looks)
  }

  #keep(isOpen: (move: Move) => boolean): void {
    this.#moves = this.#moves.filter(isOpen)
  }

  async #save(): Promise<void> {
    const isSame = JSON.stringify(this.#facts?.get(key) ?? []) === JSON.stringify(this.#moves)
    if (!isSame) await this.#facts?.set(key, this.#moves)
  }

  #ageMs({ atMs }: Move): number {
    return Math.max(0, this.#options.clock.wallMs() - atMs)
  }
}

function placeText({
  brokerId,
  address,
}: Pick<Greeting, 'brokerId'> & { readonly address: Address }): string {
  return `${brokerId}@${addressText(address)}`
}
