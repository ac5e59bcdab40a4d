// A fatal membership error while a handler runs: the consumer waits for the handler, leaves the
// group, and then reports the error.

import { ConsumerGroupHeartbeat, errorCodes, Heartbeat, LeaveGroup } from '@klamm/protocol'
import { describe, expect, test } from 'vitest'
import type { Consumer } from './consumer.ts'
import type { ConsumerOptions } from './consumer-options.ts'
import { ConsumerBench } from './testing/consumer-bench.ts'
import { FakeConsumerGroup, heartbeatError } from './testing/fake-consumer-group.ts'

type TextConsumer = Consumer<string, string>

const fatal = 'GROUP_AUTHORIZATION_FAILED'
const inOrder = ['handler returned', 'left', fatal]

/** A member with one message to handle. Its next heartbeat fails once the test calls `handle`. */
class Bench extends ConsumerBench {
  readonly steps: string[] = []
  readonly member: TextConsumer
  readonly #lost = Promise.withResolvers<void>()

  constructor(options: Partial<ConsumerOptions<string, string>>) {
    super({ topics: { t: 1 } })
    new FakeConsumerGroup(this.cluster).assign({ t: [0] })
    this.produce(0, ['a'])
    this.member = this.consumer(options).on('rebalance', ({ lost }) => {
      if (lost.length > 0) this.#lost.resolve()
    })
  }

  /** Resolves when the member has lost its partition. */
  get lost(): Promise<void> {
    return this.#lost.promise
  }

  sleep(ms: number): Promise<void> {
    return this.cluster.env.clock.sleep(ms)
  }

  /** The body of a handler, which calls `work` after the failure. */
  async handle(work: () => Promise<unknown>): Promise<void> {
    const { cluster, steps } = this
    cluster.once(Heartbeat, () => ({ throttleTimeMs: 0, errorCode: errorCodes[fatal] }))
    cluster.once(LeaveGroup, () => void steps.push('left'))
    cluster.once(ConsumerGroupHeartbeat, () => {
      cluster.once(ConsumerGroupHeartbeat, ({ memberEpoch }) => {
        if (memberEpoch < 0) steps.push('left')
        return heartbeatError('NONE')
      })
      return heartbeatError(fatal)
    })
    await this.lost
    await work()
    steps.push('handler returned')
  }

  /** Resolves with the steps, and the time from the failure until `consuming` has settled. */
  async result(consuming: Promise<unknown>) {
    const failedAtMs = this.lost.then(() => this.cluster.nowMs)
    const ended = consuming.then(
      () => ({ steps: [...this.steps, 'resolved'], atMs: this.cluster.nowMs }),
      error => ({ steps: [...this.steps, error.code], atMs: this.cluster.nowMs }),
    )
    const { steps, atMs } = await this.cluster.settle(ended)
    return { steps, seconds: Math.floor((atMs - (await failedAtMs)) / 1_000) }
  }
}

const ways: Record<string, (member: TextConsumer, handle: () => Promise<void>) => Promise<void>> = {
  run: (member, eachMessage) => member.run({ eachMessage }),
  async messages(member, handle) {
    for await (const _ of member.messages()) await handle()
  },
}

describe.each(['classic', 'consumer'] as const)('groupProtocol %s', groupProtocol => {
  describe.each(Object.entries(ways))('%s', (_, consume) => {
    test('the member leaves after the handler has returned', async () => {
      await using bench = new Bench({ groupProtocol })
      const consuming = consume(bench.member, () => bench.handle(() => bench.sleep(3_000)))
      expect(await bench.result(consuming)).toEqual({ steps: inOrder, seconds: 3 })
    })

    test('health() and joined() report the error to a running handler immediately', async () => {
      await using bench = new Bench({ groupProtocol })
      const work = async (): Promise<void> => {
        await bench.member.joined().catch(error => bench.steps.push(error.code))
        bench.steps.push(bench.member.health().state)
      }
      const consuming = consume(bench.member, () => bench.handle(work))
      const steps = [fatal, 'failed', ...inOrder]
      expect(await bench.result(consuming)).toEqual({ steps, seconds: 0 })
    })

    test.each(['stop', 'close'] as const)('a handler can await %s', async end => {
      await using bench = new Bench({ groupProtocol })
      const work = async (): Promise<void> => {
        await bench.member[end]()
        await bench.sleep(3_000)
      }
      const consuming = consume(bench.member, () => bench.handle(work))
      expect(await bench.result(consuming)).toEqual({ steps: inOrder, seconds: 3 })
      expect(bench.member.health().state).toBe(end === 'stop' ? 'failed' : 'closed')
    })
  })

  test.each([undefined, 'static'])(
    'a hung handler delays the error by 10 s but does not block a restart (groupInstanceId %s)',
    async groupInstanceId => {
      await using bench = new Bench({ groupProtocol, groupInstanceId, rebalanceTimeoutMs: 10_000 })
      const { cluster, member } = bench
      const hanging = member.run({ eachMessage: () => bench.handle(() => new Promise(() => {})) })
      const leaves = groupProtocol === 'consumer' || groupInstanceId === undefined
      const steps = leaves ? ['left', fatal] : [fatal]
      expect(await bench.result(hanging)).toEqual({ steps, seconds: 10 })
      await cluster.run(10)
      const { value } = await cluster.settle(member.messages().next())
      expect(value?.value).toBe('a')
    },
  )

  test('close waits for the handler within its own timeout', async () => {
    await using bench = new Bench({ groupProtocol })
    const running = bench.member.run({ eachMessage: () => bench.handle(() => bench.sleep(15_000)) })
    running.catch(() => {})
    const closed = bench.lost.then(() => bench.member.close({ timeoutMs: 30_000 }))
    const steps = ['handler returned', 'left', 'resolved']
    expect(await bench.result(closed)).toEqual({ steps, seconds: 15 })
    await expect(running).rejects.toMatchObject({ code: fatal })
  })

  test('an error during close does not make the member leave early', async () => {
    await using bench = new Bench({ groupProtocol })
    const started = Promise.withResolvers<void>()
    void bench.member.run({
      eachMessage() {
        started.resolve()
        return bench.handle(() => bench.sleep(3_000))
      },
    })
    const closed = started.promise.then(() => bench.member.close({ timeoutMs: 30_000 }))
    const steps = ['handler returned', 'left', 'resolved']
    expect(await bench.result(closed)).toEqual({ steps, seconds: 3 })
  })

  test('a handler’s calls that require group membership reject immediately', async () => {
    await using bench = new Bench({ groupProtocol })
    const { member } = bench
    const work = async (): Promise<void> => {
      const calls = [
        member.commit([{ topic: 't', partition: 0, offset: 1 }]),
        member.groupMetadata(),
      ]
      for (const { status } of await Promise.allSettled(calls)) bench.steps.push(status)
    }
    const running = member.run({ eachMessage: () => bench.handle(work) })
    const steps = ['rejected', 'rejected', ...inOrder]
    expect(await bench.result(running)).toEqual({ steps, seconds: 0 })
  })

  test('caughtUp rejects after the member has left', async () => {
    await using bench = new Bench({ groupProtocol })
    bench.member.run({ eachMessage: () => bench.handle(() => bench.sleep(3_000)) }).catch(() => {})
    expect(await bench.result(bench.member.caughtUp())).toEqual({ steps: inOrder, seconds: 3 })
  })
})
