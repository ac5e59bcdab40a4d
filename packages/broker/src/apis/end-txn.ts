// EndTxn (26, KIP-98): commits or aborts a transaction. v2 supports PRODUCER_FENCED (KIP-588); v5
// bumps the producer's epoch and returns it (KIP-890).

import { EndTxn } from '@klamm/protocol'
import { CloseConnection, handler } from '../request/handler.ts'
import { fencedCode } from './fenced-code.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'transactions'>

export const endTxn = handler({
  schema: EndTxn,
  versions: [0, 5],
  async handle(
    { transactions }: Needs,
    { apiVersion, connectionId, signal },
    { committed, ...producer },
  ) {
    const { error, ...next } = await transactions.endTransaction(
      { ...producer, isCommit: committed, version: apiVersion >= 5 ? 2 : 1, connectionId },
      signal,
    )
    if (error === 'NETWORK_EXCEPTION') {
      throw new CloseConnection('EndTxn arrived after its producer had used a newer connection')
    }
    return { throttleTimeMs: 0, errorCode: fencedCode(error, apiVersion >= 2), ...next }
  },
})
