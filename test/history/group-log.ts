// The state of one partition in one group: which records its members have received, which offsets
// they have committed, and which member owned it in each generation.

/** A commit that may be the one currently in effect. */
interface Commit {
  readonly offset: number
  /** How many times the partition had been assigned when the commit was last known to be sent. */
  term: number
  state: 'begun' | 'done' | 'unknown'
  /** The position in the history at which the commit completed. */
  endedAt: number
}

export interface CommitBegun {
  readonly commit: Commit
  readonly beganAt: number
}

export class GroupLog {
  /** All records before this offset have been delivered to members of the group. */
  deliveredEnd = 0
  /** The partition's owner, by generation. */
  readonly #owners = new Map<number, string>()
  #commits: Commit[] = [{ offset: 0, term: 0, state: 'done', endedAt: 0 }]
  #term = 0

  /** A lower bound for the group's committed offset. */
  get committedAtLeast(): number {
    return Math.min(...this.#commits.map(({ offset }) => offset))
  }

  assigned(): void {
    this.#term += 1
  }

  /**
   * Records the owner. Returns another member that owned the partition in this generation, if any.
   */
  owned(generation: number, process: string): string | undefined {
    const owner = this.#owners.get(generation) ?? process
    this.#owners.set(generation, owner)
    return owner === process ? undefined : owner
  }

  /** `at` is the position of the event in the history. */
  commitBegins(offset: number, at: number): CommitBegun {
    const commit: Commit = { offset, term: this.#term, state: 'begun', endedAt: 0 }
    this.#commits.push(commit)
    return { commit, beganAt: at }
  }

  /**
   * A successful commit supersedes those that completed before it started. It also supersedes
   * commits with an unknown outcome from an earlier assignment, which the coordinator would reject
   * from now on.
   */
  committed({ commit, beganAt }: CommitBegun, at: number): void {
    commit.state = 'done'
    commit.endedAt = at
    this.#commits = this.#commits.filter(({ state, endedAt, term }) => {
      if (state === 'done') return endedAt >= beganAt
      return state === 'begun' || term >= commit.term
    })
  }

  /** `mayBeNew` means that the client may have retried the commit in the current generation. */
  commitUnknown({ commit }: CommitBegun, mayBeNew: boolean): void {
    if (mayBeNew) commit.term = this.#term
    commit.state = 'unknown'
  }

  commitFailed({ commit }: CommitBegun): void {
    this.#commits = this.#commits.filter(other => other !== commit)
  }
}
