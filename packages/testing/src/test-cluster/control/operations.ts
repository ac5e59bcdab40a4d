// All operations of the control API, in the order of the OpenAPI document.

import { brokerOperations } from './broker-operations.ts'
import { faultOperations } from './fault-operations.ts'
import type { Operation } from './operation.ts'
import { queueOperations } from './queue-operations.ts'
import { recordOperations } from './record-operations.ts'
import { snapshotOperations } from './snapshot-operations.ts'

export const operations: readonly Operation[] = [
  ...faultOperations,
  ...brokerOperations,
  ...recordOperations,
  ...queueOperations,
  ...snapshotOperations,
]
