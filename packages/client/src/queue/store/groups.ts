// The groups of a job store. Every partition has the rules of all groups, because a group's jobs
// move to another partition when partitions are added.

import { type DescribedGroup, type GroupRules, jobLimits } from '@klamm/protocol/jobs'
import { checkOneOf } from '../../option-checks.ts'
import { checkCall, checkLabel, checkNames, limitOf } from '../options/options.ts'
import { checkLimits } from '../options/settings.ts'
import type { GroupInfo, GroupOptions, GroupPage, PageOptions } from '../types/lookup-types.ts'
import type { RateLimit } from '../types/types.ts'
import type { Leaders } from './leaders.ts'
import { pageAcross } from './merged-pages.ts'
import type { Operations } from './operations.ts'

const ruleNames = ['concurrency', 'rate', 'isPaused'] as const

export class Groups {
  readonly #leaders: Leaders
  readonly #operations: Operations

  constructor(leaders: Leaders, operations: Operations) {
    this.#leaders = leaders
    this.#operations = operations
  }

  async set(group: string, options: GroupOptions): Promise<void> {
    checkCall('a group', options)
    const { concurrency, limiter, paused } = options
    checkLimits(
      '',
      { concurrency: concurrency ?? undefined, limiter: limiter ?? undefined },
      checkNames,
    )
    checkOneOf('paused', paused, [true, false])
    const rules: GroupRules = {
      concurrency: concurrency === false ? 0 : (concurrency ?? undefined),
      rate: limiter === undefined || limiter === null ? undefined : rateOf(limiter),
      isPaused: paused || undefined,
    }
    const given = { concurrency, rate: limiter, isPaused: paused }
    const keeps = ruleNames.filter(name => given[name] === undefined)
    await this.#operations.run(0, { op: 'setGroup', group, rules, keeps })
    await this.#leaders.withCount(async count => count > 1 && (await this.#spread(group)))
  }

  async page(options: PageOptions & { readonly id?: string }): Promise<GroupPage> {
    const limit = limitOf('getGroups', options, ['cursor', 'id'])
    const group = options.id
    if (group !== undefined) checkLabel('the id of a group', group)
    const query = { op: 'groups', group, limit: Math.min(limit, jobLimits.items) } as const
    const fetch = (at: number, cursor?: string) => this.#leaders.query(at, { ...query, cursor })
    const { items, cursor } = await pageAcross(this.#leaders, fetch, {
      limit,
      cursor: options.cursor,
      compare: (a, b) => compareIds(a.group, b.group),
      combine: (a, b) => ({
        ...a,
        waiting: a.waiting + b.waiting,
        active: a.active + b.active,
        heldBy: a.waiting > 0 ? a.heldBy : b.heldBy,
      }),
    })
    return { groups: items.map(infoOf), cursor }
  }

  /** Gives the partitions from `first` on the pause and the group rules of partition 0. */
  async copyRules(first: number): Promise<void> {
    const toNew = (work: (partition: number) => Promise<unknown>): Promise<unknown> =>
      this.#leaders.each(async partition => partition >= first && work(partition))
    const { isPaused } = await this.#leaders.query(0, { op: 'summary' })
    if (isPaused) await toNew(at => this.#operations.run(at, { op: 'pause', isPaused }))
    let cursor: string | undefined
    do {
      const page = await this.#leaders.query(0, { op: 'groups', limit: jobLimits.items, cursor })
      const copies = page.items.map(({ group, rules }) => {
        return rules && toNew(at => this.#operations.run(at, { op: 'setGroup', group, rules }))
      })
      await Promise.all(copies)
      cursor = page.cursor
    } while (cursor !== undefined)
  }

  /**
   * Copies a group's rules from partition 0. A copy may overwrite the newer one of another client,
   * so it is repeated until the rules have stayed the same.
   */
  async #spread(group: string): Promise<void> {
    for (let copied: string | undefined; ;) {
      const { items } = await this.#leaders.query(0, { op: 'groups', group, limit: 1 })
      const rules = items[0]?.rules ?? {}
      if (JSON.stringify(rules) === copied) return
      copied = JSON.stringify(rules)
      await this.#leaders.each(
        async at => at > 0 && this.#operations.run(at, { op: 'setGroup', group, rules }),
      )
    }
  }
}

/** The order in which a partition lists its groups. */
function compareIds(a: string, b: string): number {
  const [first, second] = [JSON.stringify(a), JSON.stringify(b)]
  return first < second ? -1 : Number(first > second)
}

function rateOf(limiter: RateLimit | false): GroupRules['rate'] {
  return limiter ? { max: limiter.max, windowMs: limiter.duration } : { max: 0, windowMs: 1 }
}

function infoOf({ group: id, waiting, active, rules = {}, heldBy }: DescribedGroup): GroupInfo {
  const { concurrency, rate, isPaused = false } = rules
  return {
    id,
    waiting,
    active,
    concurrency: concurrency === 0 ? false : concurrency,
    limiter: rate && rate.max > 0 && { max: rate.max, duration: rate.windowMs },
    paused: isPaused,
    heldBy,
  }
}
