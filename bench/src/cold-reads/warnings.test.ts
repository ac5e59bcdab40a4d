import { createLogger } from '@klamm/base/node'
import { demotionProblem } from '@klamm/protocol/cluster-health'
import { expect, test } from 'vitest'
import { warningsIn } from './warnings.ts'

test('finds the brokers that were fenced or demoted, and not the one that logs it', () => {
  const lines = ['ready\n']
  const destination = { write: (line: string) => void lines.push(line) }
  const log = createLogger({ fields: { brokerId: 1 }, destination })
  log.warn('brokers fenced', { fenced: [2] })
  log.warn('fenced a broker whose process exited', { brokerId: 3 })
  const reason = demotionProblem({ brokerId: 2, host: '', cause: 'disk', peerId: -1 })
  log.warn('a broker is much slower than the others', { reason })
  expect(warningsIn(`${lines.join('')}{"time":`)).toMatchObject([
    { fenced: [2], demoted: [] },
    { fenced: [3], demoted: [] },
    { fenced: [], demoted: [2] },
  ])
})
