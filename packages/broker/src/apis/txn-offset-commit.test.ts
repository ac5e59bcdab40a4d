// TxnOffsetCommit and OffsetFetch with a real group service behind them, on an in-memory log.

import { errorCodes, errorNameOf, type TxnOffsetCommitRequest } from '@klamm/protocol'
import { expect, onTestFinished, test } from 'vitest'
import { imageAfter } from '../metadata/index.ts'
import type { TransactionClaim, Verified } from '../produce/transaction-verifier.ts'
import { offsetFetch } from './offset-fetch.ts'
import type { BrokerServices } from './services.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { groupBroker, idOfT } from './testing/group-broker.ts'
import { txnOffsetCommit } from './txn-offset-commit.ts'

const producer = { producerId: 7, producerEpoch: 1 }
const never = new AbortController().signal

async function broker(verified: Partial<Verified> = {}) {
  const claims: TransactionClaim[] = []
  const transactions = {
    partitions: { find: () => ({ partition: { leader: {} } }) },
    transactionVerifier: {
      verify: async (_partition: unknown, claim: TransactionClaim) => {
        claims.push(claim)
        return { error: 'NONE', holds: () => true, ...verified }
      },
    },
  } as unknown as Pick<BrokerServices, 'partitions' | 'transactionVerifier'>
  const needs = { ...(await groupBroker()), ...transactions }
  onTestFinished(() => needs.groups[Symbol.asyncDispose]())
  /** Commits offset 5 for partition 0, and for partition 9, which does not exist. */
  async function commit(apiVersion: number, fields: Partial<TxnOffsetCommitRequest> = {}) {
    const partitions = [0, 9].map(partitionIndex => {
      return {
        partitionIndex,
        committedOffset: 5,
        committedLeaderEpoch: 2,
        committedMetadata: null,
      }
    })
    const topics = [{ name: 't', topicId: idOfT, partitions }]
    const request = { transactionalId: 'x', groupId: 'g', ...producer, topics, ...fields }
    const response = await ask(txnOffsetCommit, needs, { apiVersion }, request)
    return response.topics[0]?.partitions.map(({ errorCode }) => errorNameOf(errorCode))
  }
  async function fetch(requireStable: boolean) {
    const request = { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }], requireStable }
    const all = { ...needs, confirmNotFenced: async () => true }
    const [found] =
      (await ask(offsetFetch, all, { apiVersion: 7 }, request)).topics[0]?.partitions ?? []
    return [found?.errorCode, found?.committedOffset]
  }
  return { needs, claims, commit, fetch }
}

test.each(versionsOf(txnOffsetCommit))(
  'v%i takes effect at the commit marker',
  async apiVersion => {
    const { needs, claims, commit, fetch } = await broker()
    expect(await commit(apiVersion)).toEqual(['NONE', 'UNKNOWN_TOPIC_OR_PARTITION'])
    const transactionVersion = apiVersion >= 5 ? 2 : 1
    expect(claims).toEqual([{ transactionalId: 'x', ...producer, transactionVersion }])
    // A new coordinator finds the open transaction in the log.
    needs.groups.runtime.elected(0, needs.log)
    while (needs.groups.runtime.stateOf('g') === 'loading') await Promise.resolve()
    expect(await fetch(true)).toEqual([errorCodes.UNSTABLE_OFFSET_COMMIT, -1])
    expect(await fetch(false)).toEqual([0, -1])
    await needs.groups.appendMarker(0, { ...producer, coordinatorEpoch: 0, isCommit: true }, never)
    expect(await fetch(true)).toEqual([0, 5])
  },
)

test.each<[Partial<Verified>, number, string]>([
  [{ error: 'TRANSACTION_ABORTABLE' }, 3, 'INVALID_TXN_STATE'],
  [{ error: 'TRANSACTION_ABORTABLE' }, 4, 'TRANSACTION_ABORTABLE'],
  [{ error: 'INVALID_PRODUCER_EPOCH' }, 3, 'INVALID_PRODUCER_EPOCH'],
  [{ error: 'CONCURRENT_TRANSACTIONS' }, 5, 'COORDINATOR_LOAD_IN_PROGRESS'],
  [{ error: 'COORDINATOR_NOT_AVAILABLE' }, 0, 'COORDINATOR_LOAD_IN_PROGRESS'],
  [{ holds: () => false }, 5, 'COORDINATOR_LOAD_IN_PROGRESS'],
])(
  'after verification %o, v%i fails with %s and appends nothing',
  async (verified, version, error) => {
    const { needs, commit } = await broker(verified)
    expect([await commit(version), needs.log.logEndOffset]).toEqual([[error, error], 0])
  },
)

test('a topic id that was unknown to the ACL check is not committed', async () => {
  const { needs, commit } = await broker()
  const { image } = needs.metadata
  const deletion = { kind: 'removeTopic', topicId: idOfT } as const
  needs.metadata.image = imageAfter(image, [deletion], image.position)
  const errors = commit(6)
  needs.metadata.image = image
  expect([(await errors)?.[0], needs.log.logEndOffset]).toEqual(['COORDINATOR_LOAD_IN_PROGRESS', 0])
})

test('a member of an unknown group gets an error that its API version supports', async () => {
  const { commit } = await broker()
  const member = { memberId: 'a', generationIdOrMemberEpoch: 1 }
  const errors = [(await commit(5, member))?.[0], (await commit(6, member))?.[0]]
  expect(errors).toEqual(['ILLEGAL_GENERATION', 'GROUP_ID_NOT_FOUND'])
})
