// DescribeTransactions (65, KIP-664): the state of transactional ids, from their coordinator.

import {
  DescribeTransactions,
  type DescribeTransactionsResponse,
  errorCodes,
  KafkaError,
} from '@klamm/protocol'
import { handler, type RequestContext } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'transactions'>
type Described = DescribeTransactionsResponse['transactionStates'][number]

export const describeTransactions = handler({
  schema: DescribeTransactions,
  versions: [0, 0],
  async handle(needs: Needs, context, request) {
    const states = [...new Set(request.transactionalIds)].map(id =>
      describe(needs, context, id).catch((error: unknown) => {
        if (!(error instanceof KafkaError)) throw error
        return failed(id, errorCodes[error.errorName])
      }),
    )
    return { throttleTimeMs: 0, transactionStates: await Promise.all(states) }
  },
  refuse: ({ transactionalIds }, errorCode) => ({
    throttleTimeMs: 0,
    transactionStates: [...new Set(transactionalIds)].map(id => failed(id, errorCode)),
  }),
})

async function describe(
  { transactions }: Needs,
  { access, signal }: RequestContext,
  transactionalId: string,
): Promise<Described> {
  const known = await transactions.describe(transactionalId, signal)
  if (known === undefined) return failed(transactionalId, errorCodes.TRANSACTIONAL_ID_NOT_FOUND)
  return {
    errorCode: errorCodes.NONE,
    transactionalId,
    transactionState: known.state,
    transactionTimeoutMs: known.timeoutMs,
    transactionStartTimeMs: Math.floor(known.startedMs),
    producerId: known.producerId,
    producerEpoch: known.producerEpoch,
    topics: [...known.partitions]
      .filter(([topic]) => access.may('describe', 'topic', topic))
      .map(([topic, indexes]) => ({ topic, partitions: [...indexes] })),
  }
}

function failed(transactionalId: string, errorCode: number): Described {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: -1,
    producerId: -1,
    producerEpoch: -1,
    topics: [],
  }
}
