// Tests a group with members from two client libraries that join, leave and crash. After each
// rebalance, every partition must have one owner, which consumes the new records in order.

import assert from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import { type InteropClient, kip848, type Member, type Seen } from './client.ts'
import { openKlamm } from './klamm.ts'
import type { Site } from './site.ts'

/** A coordinator failover can take Apache Kafka almost a minute, and longer on a busy machine. */
const settleTimeoutMs = 120_000
const partitions = [0, 1, 2, 3, 4, 5]

/**
 * The first and the last member to join use @klamm/client. The two in between use the `other`
 * client.
 */
export async function groupStory(
  site: Site,
  other: Pick<InteropClient, 'join' | 'joinMortal'>,
  assignor: string,
): Promise<void> {
  if (assignor === kip848) await site.demand('ConsumerGroupHeartbeat')
  const klamm = openKlamm(site.brokers)
  const group = new Group(site, await site.newTopic(partitions.length))
  const place = [site.newName(), group.topic, assignor] as const
  try {
    const oldest = await group.joins(klamm.join(...place))
    const second = await group.joins(other.join(...place))
    const mortal = other.joinMortal(...place)
    await group.joins(mortal)
    // From here on, a member of the other client is the group leader, and for a while the group has
    // only members of that client.
    await group.loses(oldest, () => oldest.leave())
    const late = await group.joins(klamm.join(...place))
    await group.loses(mortal, mortal.die)
    await group.loses(second, () => second.leave())
    await group.loses(late, () => late.leave())
  } finally {
    await group.ends()
  }
}

/**
 * A classic member of the other client stays in the group while KIP-848 members of @klamm/client
 * join and leave.
 */
export async function migrationStory(site: Site, other: InteropClient): Promise<void> {
  await site.demand('ConsumerGroupHeartbeat')
  const klamm = openKlamm(site.brokers)
  const group = new Group(site, await site.newTopic(partitions.length))
  const groupId = site.newName()
  const join = (client: InteropClient, assignor = '') => {
    return group.joins(client.join(groupId, group.topic, assignor))
  }
  const describe = async () => (await site.admin.describeGroups([groupId]))[0]
  try {
    await join(other, other.assignors[0])
    const first = await join(klamm, kip848)
    const second = await join(klamm, kip848)
    const protocols = (await describe())?.members.map(({ groupProtocol }) => groupProtocol)
    assert.deepEqual(protocols?.sort(), ['classic', 'consumer', 'consumer'])
    await group.loses(first, () => first.leave())
    await group.loses(second, () => second.leave())
    assert.equal((await describe())?.groupType, 'classic')
  } finally {
    await group.ends()
  }
}

class Group {
  readonly topic: string
  readonly #site: Site
  readonly #members = new Set<Member>()
  #round = 0

  constructor(site: Site, topic: string) {
    this.#site = site
    this.topic = topic
  }

  async joins(joining: Member | Promise<Member>): Promise<Member> {
    const member = await joining
    this.#members.add(member)
    await this.#settles()
    return member
  }

  async loses(member: Member, end: () => Promise<void> | void): Promise<void> {
    this.#members.delete(member)
    await end()
    if (this.#members.size > 0) await this.#settles()
  }

  /**
   * Makes the remaining members leave. Ignores their errors, so that they cannot hide the original
   * test failure.
   */
  async ends(): Promise<void> {
    await Promise.allSettled([...this.#members].map(member => member.leave()))
  }

  async #settles(): Promise<void> {
    const members = [...this.#members]
    let owned: (readonly number[])[] = []
    const isShared = async (): Promise<true | undefined> => {
      owned = members.map(member => member.owned())
      const all = owned.flat().sort((a, b) => a - b)
      const isEven = owned.every(({ length }) => length === partitions.length / members.length)
      return (isEven && `${all}` === `${partitions}`) || undefined
    }
    const what = (): string => `${members.length} members share partitions: ${owned.join(' | ')}`
    await eventually(isShared, what, settleTimeoutMs)
    await this.#eachRecordIsSeenByOne(members)
  }

  async #eachRecordIsSeenByOne(members: readonly Member[]): Promise<void> {
    // A fetch that was in flight when its partition was reassigned may still return records, and
    // @platformatic/kafka delivers them. So retry: a later round must be correct.
    for (let tries = 3; tries > 0; tries--) {
      const { sent, seen } = await this.#sendRound(members)
      if (`${seen}` === `${sent}`) return
      if (tries === 1) assert.deepEqual(seen, sent)
    }
  }

  /**
   * Sends some records to each partition. Returns the values sent and the values consumed, the
   * latter by partition in order of arrival.
   */
  async #sendRound(members: readonly Member[]) {
    this.#round += 1
    const prefix = `${this.#round}:`
    const messages = partitions.flatMap(partition =>
      [1, 2, 3].map(i => ({ partition, value: `${prefix}${partition}:${i}` })),
    )
    await this.#site.producer.send({ topic: this.topic, messages })
    const sent = messages.map(({ value }) => value)
    const seenBy = ({ seen }: Member): Seen[] => {
      // A member that rejoined may consume a record twice.
      const byValue = new Map(seen.map(each => [each.value, each]))
      return [...byValue.values()].filter(({ value }) => value?.startsWith(prefix))
    }
    const values = (): (string | null)[] =>
      members
        .flatMap(seenBy)
        .sort((a, b) => a.partition - b.partition)
        .map(({ value }) => value)
    const isSeen = async (): Promise<true | undefined> =>
      new Set(values()).size === sent.length || undefined
    await eventually(isSeen, () => `${members.length} members consuming ${sent} (got ${values()})`)
    return { sent, seen: values() }
  }
}
