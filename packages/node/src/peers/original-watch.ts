// Goes on looking for the original of a disk that has a new address, if its former address gave no
// answer at first (COPY-4, docs/internals/design/scaling.md#copied-disks). Silence is usual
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
import type { CodedNotice } from '@klamm/protocol/health-codes'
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
  /** The token of a run that has proved to be the original. */
  readonly original?: string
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
  /** How far the wall clock may have been set back since a move of an earlier run. */
  clockStep: 3_600_000,
  /** How long the first look may take in a process that stalls or is short of CPU. */
  firstAnswer: 20_000,
  /** The most that one turn of the event loop counts in the first look. */
  turn: 10,
}

export class OriginalWatch {
  readonly #options: OriginalWatchOptions
  #facts: DirectoryFacts | undefined
  #moves: readonly Move[] = []
  /** `contested`: a broker with this id answers, which may have started since the move. */
  readonly #answers = new Map<Move, 'silent' | 'refused' | 'contested'>()
  /** The move that this run has made, and its monotonic time. */
  #own: { readonly move: Move; readonly atMs: number } | undefined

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
      this.#own = { move: { from, atMs: clock.wallMs(), others }, atMs: clock.monotonicMs() }
      this.#moves = [...this.#moves, this.#own.move].slice(-maxMoves)
    }
    if (this.#moves.length === 0) return
    // A peer that has not moved refuses a copy, so whatever it accepts is none.
    peers.onConnected = peer => this.#keep(({ others }) => !others.includes(placeText(peer)))
    using round = runningTimeLimit(clock, roundMs)
    const signal = AbortSignal.any([round.signal, peers.idTaken])
    await Promise.all([
      greet(this.#options, addresses, signal, timesMs.firstAnswer),
      this.#look(timesMs.firstAnswer, signal),
    ])
    peers.idTaken.throwIfAborted()
    await this.#save()
  }

  readonly notices = (): CodedNotice[] =>
    this.#moves.flatMap(move => {
      // Nothing runs there now, but the original may return.
      if (this.#answers.get(move) === 'refused') return []
      const where = `its former address ${addressText(move.from)}`
      if (this.#answers.get(move) === 'contested') {
        const message = `another instance with its id runs at ${where}, so one data directory is a copy of the other, and jobs may run twice; stop one of the two clusters`
        return { code: 'second_cluster', message, isDegrading: true }
      }
      const message = `${where} does not respond, so it is unknown whether its data directory has moved, or is a copy whose jobs also run there; the check goes on`
      return { code: 'possible_copy', message, isDegrading: this.#ageMs(move) < timesMs.degraded }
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
      await this.#look(timesMs.answer, signal).finally(() => this.#save())
      signal.throwIfAborted()
      this.#keep(
        move => this.#answers.get(move) === 'contested' || this.#ageMs(move) < timesMs.reported,
      )
      await this.#save()
    }
    await this.#save()
  }

  async #look(waitMs: number, signal: AbortSignal): Promise<void> {
    const { brokerId, peers, clock } = this.#options
    const looks = this.#moves.map(async move => {
      using deadline = new Deadline(clock, waitMs, 'the greeting', signal)
      const found = await peers.findOwnId(move.from, deadline.signal)
      if (found === 'other') return this.#keep(each => each !== move)
      this.#answers.set(move, typeof found === 'string' ? found : 'contested')
      if (typeof found === 'string' || !this.#moves.includes(move)) return
      // A process that has started since may be on the disk that a real move has left behind.
      const marginMs = move === this.#own?.move ? 0 : timesMs.clockStep
      if (found.token !== move.original && found.ageMs <= this.#ageMs(move) + marginMs) return
      this.#moves = this.#moves.map(each =>
        each === move ? { ...move, original: found.token } : each,
      )
      throw new ConfigError(idTakenText(brokerId, move.from))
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

  #ageMs(move: Move): number {
    const { clock } = this.#options
    return move === this.#own?.move
      ? clock.monotonicMs() - this.#own.atMs
      : Math.max(0, clock.wallMs() - move.atMs)
  }
}

/** A deadline that stands still while this process is too busy to read an answer. */
function runningTimeLimit(clock: Clock, ms: number): Disposable & { readonly signal: AbortSignal } {
  const ended = new AbortController()
  let leftMs = ms
  const count = (): void => {
    leftMs -= timesMs.turn
    if (leftMs > 0) timer = clock.setTimer(timesMs.turn, count)
    else ended.abort()
  }
  let timer = clock.setTimer(timesMs.turn, count)
  return { signal: ended.signal, [Symbol.dispose]: () => timer.cancel() }
}

function placeText({
  brokerId,
  address,
}: Pick<Greeting, 'brokerId'> & { readonly address: Address }): string {
  return `${brokerId}@${addressText(address)}`
}
