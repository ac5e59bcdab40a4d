// The row that compares clients instead of clusters: one awaited `send` at a time.

import { loads } from '../clients/load.ts'
import { runMatrix } from '../clients/matrix.ts'
import type { Result } from './metrics.ts'

export const awaitedSendRow = 'awaited-send'

/** The load of `npm run bench -- client produce-single-1`; each client is a system. */
export async function awaitedSend(isQuick: boolean): Promise<Result[]> {
  const matrix = await runMatrix({
    rounds: isQuick ? 1 : 11,
    loads: loads.filter(({ name }) => name === 'produce-single-1'),
    brokers: undefined,
    onLoad: () => {},
  })
  return matrix.flatMap(({ load, clients }) =>
    clients.flatMap(({ name, turns }) =>
      turns.map(({ wallMs }, round) => {
        const measurement = { 'records/s': (1_000 * load.records) / wallMs }
        return { system: name, row: awaitedSendRow, round, measurement }
      }),
    ),
  )
}
