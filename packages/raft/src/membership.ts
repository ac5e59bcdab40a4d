// Tracks the active configuration (the set of voters), which is the latest one in the log,
// committed or not. A configuration takes effect when its entry is appended and is reverted if that
// entry is truncated (Raft thesis §4.1).

import { present } from '@klamm/base'
import type { ConfigChange, ConfigRefusal } from './results.ts'
import {
  type Configuration,
  type Entry,
  type LogIndex,
  type PersistedState,
  sameVoter,
  type VoterId,
} from './types.ts'

interface ConfigurationAtIndex {
  readonly index: LogIndex
  readonly configuration: Configuration
}

export class Membership {
  /** The configuration at the snapshot, then the ones in the log after it, oldest first. */
  #configurations: ConfigurationAtIndex[]

  constructor(state: PersistedState) {
    const { snapshot, entries } = state
    this.#configurations = [{ index: snapshot.index, configuration: snapshot.configuration }]
    for (const entry of entries) if (entry.index > snapshot.index) this.appended(entry)
  }

  get effective(): Configuration {
    return this.#last.configuration
  }

  get voters(): readonly VoterId[] {
    return this.#last.configuration.voters
  }

  /** The log index of the active configuration. */
  get index(): LogIndex {
    return this.#last.index
  }

  isVoter(id: VoterId): boolean {
    return this.voters.some(voter => sameVoter(voter, id))
  }

  /**
   * Whether the node may stand for election. A voter may do so, and so may a former voter whose
   * removal is not committed yet. That former voter may hold the only complete log, so the cluster
   * may need it as leader (Raft thesis §4.2.2).
   */
  isElectable(id: VoterId, commitIndex: LogIndex): boolean {
    if (this.isVoter(id)) return true
    if (this.index <= commitIndex) return false
    const certain = this.#configurations.findLastIndex(placed => placed.index <= commitIndex)
    return this.#configurations
      .slice(Math.max(0, certain))
      .some(placed => placed.configuration.voters.some(voter => sameVoter(voter, id)))
  }

  /** The configuration active at `index`, which must not precede the snapshot. */
  at(index: LogIndex): Configuration {
    const placed = this.#configurations.findLast(candidate => candidate.index <= index)
    return present(placed, 'cannot look up a configuration before the snapshot index').configuration
  }

  appended(entry: Entry): void {
    if (entry.kind !== 'config') return
    this.#configurations.push({ index: entry.index, configuration: entry.configuration })
  }

  truncatedFrom(index: LogIndex): void {
    this.#configurations = this.#configurations.filter(
      (placed, i) => i === 0 || placed.index < index,
    )
  }

  /** Drops the configurations superseded by a snapshot at `index`. */
  compactedTo(index: LogIndex): void {
    const configuration = this.at(index)
    const later = this.#configurations.filter(placed => placed.index > index)
    this.#configurations = [{ index, configuration }, ...later]
  }

  restored(configuration: Configuration, index: LogIndex): void {
    this.#configurations = [{ index, configuration }]
  }

  get #last(): ConfigurationAtIndex {
    return present(this.#configurations.at(-1), 'the list of Raft configurations is empty')
  }
}

/** Returns the configuration after `change`, or the reason the change is rejected. */
export function changedConfiguration(
  configuration: Configuration,
  change: ConfigChange,
): Configuration | ConfigRefusal {
  const { voters } = configuration
  const { voter } = change
  const isVoter = voters.some(other => sameVoter(other, voter))
  if (change.kind === 'addVoter') {
    if (isVoter) return 'alreadyVoter'
    if (voters.some(other => other.nodeId === voter.nodeId)) return 'nodeHasVoter'
    return { voters: [...voters, voter] }
  }
  if (!isVoter) return 'notVoter'
  if (voters.length === 1) return 'lastVoter'
  return { voters: voters.filter(other => !sameVoter(other, voter)) }
}
